/** Names may have control characters, which must be none for the terminal. */
export function printable(line: string): string {
  return line.replace(/\p{Cc}/gu, (character) => encodeURIComponent(character))
}
