// Compiles `credential_validator.regexp`, which is written for RabbitMQ and so in the syntax of PCRE. Such rules
// need look-ahead, which RE2 lacks. What JavaScript spells differently is translated, and its strict Unicode mode
// refuses the rest, which the usual mode would read as plain letters.

const posixClasses: ReadonlyMap<string, string> = new Map(
  Object.entries({
    alnum: 'A-Za-z0-9',
    alpha: 'A-Za-z',
    ascii: '\\x00-\\x7f',
    blank: ' \\t',
    cntrl: '\\x00-\\x1f\\x7f',
    digit: '0-9',
    graph: '!-~',
    lower: 'a-z',
    print: ' -~',
    punct: '!-/:-@\\[-`{-~',
    space: ' \\t-\\r',
    upper: 'A-Z',
    word: '\\w',
    xdigit: '0-9A-Fa-f',
  }),
)

const anchors: ReadonlyMap<string, string> = new Map([
  ['\\A', '(?-m:^)'],
  ['\\z', '(?-m:$)'],
  ['\\Z', '(?=\\n?(?-m:$))'],
])

const escaped = String.raw`\\[pP]\{[^}]*\}|\\.`
const posixClass = String.raw`\[:[^\]]*:\]`
/** A `]` at the beginning of a set is one of its members. */
const set = String.raw`\[(\^?)(\]?(?:${posixClass}|\\.|[^\]\\])*)\]`
const tokens = new RegExp(String.raw`${escaped}|${set}|\{[\d, ]+\}|[\]{}]`, 'gsu')
const members = new RegExp(`${escaped}|${posixClass}|.`, 'gsu')

/** Throws an error for a pattern that cannot be given the meaning that it has in PCRE. */
export function compilePasswordPattern(pattern: string): RegExp {
  const source = pattern.replaceAll(tokens, (token, negation?: string, inner?: string) => {
    if (inner !== undefined) return `[${negation}${translateSet(inner)}]`
    if (token.length === 1) return `\\${token}`
    return anchors.get(token) ?? translateEscape(token)
  })
  return new RegExp(source, 'u')
}

function translateSet(inner: string): string {
  if (inner === '' || /^:.*:$/.test(inner)) throw new Error(`[${inner}] is no valid set`)
  const found = inner.match(members) ?? []
  const isClass = (member = ''): boolean => /^(\[:|\\[dswp])/i.test(member)
  return found
    .map((member, i) => {
      // Beside a class, a hyphen makes no range.
      if (member === ']' || (member === '-' && (isClass(found[i - 1]) || isClass(found[i + 1]))))
        return `\\${member}`
      if (!member.startsWith('[:')) return translateEscape(member)
      const ranges = posixClasses.get(member.slice(2, -2))
      if (ranges === undefined) throw new Error(`${member} is not supported`)
      return ranges
    })
    .join('')
}

/** In PCRE, a backslash may stand before any punctuation, and `\v` is a class of line breaks. */
function translateEscape(token: string): string {
  if (token === '\\v') throw new Error('\\v is not supported')
  return /^\\[^A-Za-z0-9]$/u.test(token) ? `\\u{${token.codePointAt(1)?.toString(16)}}` : token
}
