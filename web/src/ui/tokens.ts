/** The values of tokens.css, for code that draws without CSS. */

/** Returns the colour that a token such as "--ink" has inside `element`, in the theme that is in force there. */
export function colourOf(element: HTMLElement, token: string): string {
  const probe = element.appendChild(document.createElement("i"));
  probe.style.color = `var(${token})`;
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}
