<!-- For the native compiler. prometheus-net checks names with regular expressions, which brings in every engine of the
     framework. Nothing asks for RegexOptions.NonBacktracking, whose engine takes 400 KB. -->
<linker>
  <assembly fullname="System.Text.RegularExpressions">
    <type fullname="System.Text.RegularExpressions.Symbolic.SymbolicRegexRunnerFactory">
      <method body="remove" signature="System.Void .ctor(System.Text.RegularExpressions.RegexTree,System.Text.RegularExpressions.RegexOptions,System.TimeSpan)" />
      <method body="remove" signature="System.Text.RegularExpressions.RegexRunner CreateInstance()" />
    </type>
  </assembly>
  <!-- Only the ToString of a message needs the descriptors of all messages, and the product prints none. -->
  <assembly fullname="Google.Protobuf">
    <type fullname="Google.Protobuf.JsonFormatter">
      <method body="stub" signature="System.Void Format(Google.Protobuf.IMessage,System.IO.TextWriter,System.Int32)" />
    </type>
  </assembly>
  <!-- Our HTTP clients speak version 1.1, without cookies. -->
  <assembly fullname="System.Net.Http">
    <type fullname="System.Net.Http.HttpConnectionPool">
      <method body="remove" signature="System.Void CheckForHttp2ConnectionInjection()" />
    </type>
    <type fullname="System.Net.Http.HttpConnectionPoolManager">
      <method body="stub" signature="System.Void StartMonitoringNetworkChanges()" />
    </type>
  </assembly>
  <assembly fullname="System.Net.Primitives">
    <type fullname="System.Net.CookieContainer">
      <method body="remove" signature="System.Void .ctor()" />
    </type>
  </assembly>
</linker>
