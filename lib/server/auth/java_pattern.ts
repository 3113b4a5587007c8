// Regular expressions and replacements that were written for Java. JavaScript accepts much of that
// syntax with another meaning, so each such part is translated or refused.
//
// Must agree with Java's Pattern and Matcher.appendReplacement.

const POSIX_CLASSES: ReadonlyMap<string, string> = new Map([
  ["\\p{Lower}", "a-z"],
  ["\\p{Upper}", "A-Z"],
  ["\\p{Alpha}", "a-zA-Z"],
  ["\\p{Digit}", "0-9"],
  ["\\p{Alnum}", "a-zA-Z0-9"],
]);

/** A quotation, an escape, or a sign of a character class. */
const TOKEN = /\\Q(.*?)(?:\\E|$)|\\p\{\w+\}|\\x[\da-fA-F]{2}|\\.|\[\^?\]?|\]|&&/gs;
const ESCAPE_OF_BOTH = /^\\([^a-zA-Z0]|[dDsSwWbBtnrfku]|x..)$/s;

/** The same pattern for `RegExp`. Throws a SyntaxError if it cannot be translated. */
export function fromJavaPattern(pattern: string): string {
  let isInClass = false;
  return pattern.replace(TOKEN, (token, quoted: string | undefined) => {
    if (quoted !== undefined) return quoted.replace(/\W/g, "\\$&");
    if (ESCAPE_OF_BOTH.test(token)) return token;
    const range = POSIX_CLASSES.get(token);
    if (range !== undefined) return isInClass ? range : `[${range}]`;
    if (token === "]") {
      isInClass = false;
      return token;
    }
    if (isInClass) throw new SyntaxError(`zkpeer does not support ${token} in brackets`);
    if (token.startsWith("[")) {
      isInClass = true;
      return token.replace("]", "\\]");
    }
    if (token === "&&") return token;
    if (token === "\\A") return "^";
    if (token === "\\z" || token === "\\Z") return "$";
    throw new SyntaxError(`zkpeer does not support ${token}`);
  });
}

/** The same replacement for `String.replace`; null if Java throws when `pattern` matches. */
export function fromJavaReplacement(replacement: string, pattern: RegExp): string | null {
  // With an empty alternative the pattern always matches, and the match shows its groups.
  const match = new RegExp(`${pattern.source}|`).exec("");
  const lastGroup = (match?.length ?? 1) - 1;
  let result = "";
  const parts = replacement.matchAll(/\\(.)|\$(\d+)|\$\{(\w+)\}|./gs);
  for (const [part, escaped, digits, name] of parts) {
    if (digits !== undefined) {
      // The longest number that names a group counts. The other digits are text.
      let length = digits.length;
      while (Number(digits.slice(0, length)) > lastGroup) length -= 1;
      if (length === 0) return null;
      const group = Number(digits.slice(0, length));
      result += `$${group === 0 ? "&" : `${group}`.padStart(2, "0")}${digits.slice(length)}`;
    } else if (name !== undefined) {
      if (!Object.hasOwn(match?.groups ?? {}, name)) return null;
      result += `$<${name}>`;
    } else if (part === "$" || part === "\\") {
      return null;
    } else {
      result += escaped === "$" ? "$$" : escaped ?? part;
    }
  }
  return result;
}
