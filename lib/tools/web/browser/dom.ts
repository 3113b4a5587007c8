// Finds and makes elements. Strings become text nodes, so foreign text never becomes markup.

export type Child = Node | string;

export function byId<T extends HTMLElement = HTMLElement>(id: string): T {
  const found = document.querySelector<T>(`#${id}`);
  if (found === null) throw new Error(`the page has no element ${id}`);
  return found;
}

export function tag(
  name: string,
  attributes: Record<string, string>,
  ...children: Child[]
): HTMLElement {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children);
  return made;
}

export const button = (style: string, onclick: () => void, ...children: Child[]): HTMLElement =>
  Object.assign(tag("button", { class: style }, ...children), { onclick });

/** The `data` that page.ts has embedded. */
export const pageData = <T>(): T => JSON.parse(byId("data").textContent ?? "");

/** A colour of the style sheet by its name, for CSS. */
export const colour = (name: string): string => `var(--${name}, var(--dim))`;

/** The present value of that colour, for a canvas. */
export function canvasColour(name: string): string {
  const probe = document.body.appendChild(tag("i", { style: `color:${colour(name)}` }));
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}
