// Keeps secrets out of what is printed.

export const hidden = '********'

/** Hides the password of every URL in a text. */
export function hideUrlPasswords(text: string): string {
  return text.replaceAll(/(:\/\/[^\s/:]*:)[^\s/]*@/g, `$1${hidden}@`)
}
