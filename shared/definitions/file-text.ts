// The text of a definitions file: JSON as brokers write it, or YAML as people do.

/**
 * Parses it. A text that begins like an object or a list is JSON. Throws if it is neither. The parsers' own
 * errors and warnings quote the text, which may be a password, so only the position is told.
 */
export async function parseFileText(text: string): Promise<unknown> {
  // Some editors begin a file with a byte order mark.
  const content = text.replace(/^\ufeff/, '')
  const yaml = /^\s*[{[]/.test(content) ? undefined : await import('yaml')
  try {
    return yaml === undefined ? JSON.parse(content) : yaml.parse(content, { logLevel: 'error' })
  } catch (error) {
    const place = / at (position \d+|line \d+, column \d+)/.exec(String(error))?.[0] ?? ''
    const code = yaml && error instanceof yaml.YAMLError ? ` (${error.code})` : ''
    throw new SyntaxError(`it is not valid ${yaml ? 'YAML' : 'JSON'}${place}${code}`)
  }
}
