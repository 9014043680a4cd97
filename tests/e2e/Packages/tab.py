#!/usr/bin/env python3
"""tab.py bash|zsh|fish SHARE KEYS... - types each KEYS at the prompt of a real shell on a terminal, and prints the line that results.

SHARE is the folder usr/share of an unpacked package. KEYS begins with "fastblock " and has tabs where the user presses Tab.
"""
import os, pty, re, select, signal, sys, termios, time

shell, share = sys.argv[1:3]
command, setup = {
    "bash": (["bash", "--norc", "--noprofile"], f"source {share}/bash-completion/completions/fastblock"),
    "zsh": (["zsh", "-f"], f"bindkey -e; fpath=({share}/zsh/vendor-completions $fpath); autoload compinit; compinit -u -D"),
    "fish": (["fish", "--no-config", "--private"], f"set fish_complete_path {share}/fish/vendor_completions.d"),
}[shell]
child, terminal = pty.fork()
if child == 0:
    os.execvpe(command[0], command, dict(os.environ, TERM="vt100", HOME=os.getcwd(), XDG_DATA_HOME="", XDG_CONFIG_HOME=""))


def enter(keys):
    """Types keys that end in a printf between two marks, and returns its words."""
    # Keys that come while a command runs would be taken by the terminal, not by the shell's editor.
    while termios.tcgetattr(terminal)[3] & termios.ICANON:
        time.sleep(0.01)
    os.write(terminal, keys.encode())
    seen = ""
    while not (found := re.search("<begin;(.*);<end;", seen)):
        if not select.select([terminal], [], [], 120)[0]:
            sys.exit(f"{shell} does not answer {keys!r}:\n{seen}")
        seen += os.read(terminal, 65536).decode(errors="replace")
    return found[1].replace(";", " ")


begin, end = "printf '%s;' '<'begin ", " '<'end\n"
try:
    enter(f"{setup}; {begin}ready{end}")
    for keys in sys.argv[3:]:
        print(enter(f"{keys}\x01{begin}\x05{end}"))  # Ctrl-A and Ctrl-E
finally:
    os.kill(child, signal.SIGKILL)
