namespace Fastblock.Storage.Label;

/// <summary>Outcome of formatting or opening a device.</summary>
/// <param name="Status">Ok, or the reason why it failed.</param>
/// <param name="Label">The device's label, as far as it could be read.</param>
/// <param name="Text">Explanation for the operator: what is wrong, and what to do. With Ok, a warning or empty.
/// </param>
/// <param name="LacksCopies">True if a copy of the label could not be read.</param>
internal readonly record struct LabelResult(
    LabelStatus Status, DeviceLabel? Label, string Text, bool LacksCopies = false);
