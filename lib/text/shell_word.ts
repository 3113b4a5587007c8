// Puts text into a command that people will paste into a shell.

/** The text as one word. It gets quotes only if it needs them. */
export const shellWord = (text: string): string =>
  /^[\w./:@+-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
