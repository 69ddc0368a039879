// Control characters, which a page would not show, and invisible marks that reorder or hide adjacent text.
const invisibleCharacters = /[\u0000-\u001f\u007f-\u009f\u00ad\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufeff]/gu;

/** Escapes invisible characters in a file name, since names can contain anything. */
export function displayName(name: string): string {
  return name.replace(
    invisibleCharacters,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** The inverse of {@link displayName}, for text that was copied from the page. */
export function nameOfDisplayed(text: string): string {
  return text.replace(/\\u([\da-f]{4})/g, (escape, code: string) => {
    const character = String.fromCharCode(Number.parseInt(code, 16));
    return displayName(character) === escape ? character : escape;
  });
}
