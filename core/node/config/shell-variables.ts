// Finds the variables that a shell script would set, without running it. A value that only a shell could find out
// is marked as unknown, so that the caller can decide whether it matters.

export interface ShellVariable {
  /** If it is `unknown`, this has only the parts that are known. */
  readonly value: string
  readonly line: number
  /** Why the value cannot be told. It quotes no value, since that may be a password. */
  readonly unknown?: string | undefined
}

export interface ShellReading {
  readonly variables: ReadonlyMap<string, ShellVariable>
  /** The names that other values refer to. */
  readonly referred: ReadonlySet<string>
  /** The lines of commands that set nothing, and are not run. */
  readonly skippedLines: readonly number[]
  /** Set if the script could set any variable from this line on. */
  readonly failure?: { readonly line: number; readonly cause: string } | undefined
}

type Environment = Readonly<Record<string, string | undefined>>
type Value = Omit<ShellVariable, 'line'>

interface Command {
  readonly words: readonly string[]
  readonly line: number
  /** Whether `&&`, `||`, `|` or `&` decide if it takes effect. */
  readonly isConditional: boolean
}

const substitution = String.raw`\$\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)|\x60[^\x60]*\x60`
const parameter = String.raw`\$\{(?:[^{}]|\{[^{}]*\})*\}`
const doubleQuoted = String.raw`"(?:\\[^]|${substitution}|${parameter}|\$(?![({])|[^"\\$\x60])*"`
const wordPart = String.raw`\\[^]|'[^']*'|${doubleQuoted}|${substitution}|${parameter}`
const token = new RegExp(
  String.raw`[ \t]+|\\\n|#.*|(?<operator>[\n;(){}]|&&|\|\|?|&|<<|[<>]+&?)|(?<word>(?:${wordPart}|\$(?![({])|[^ \t\n;()&|<>'"\\$\x60])+)`,
  'y',
)
const valuePart = new RegExp(String.raw`${wordPart}|\$\w+|[^]`, 'g')
const quotedPart = new RegExp(
  String.raw`\\[$"\\\n\x60]|${substitution}|${parameter}|\$\w+|[^]`,
  'g',
)

const opening = /^(if|case|for|while|until|[{(])$/
const closing = /^(fi|esac|done|[})])$/
const leading = /^(if|while|until|then|elif|else|do|!|export|readonly|declare|typeset|-x)$/
const opaque = /^(\.|source|eval|read|exit|return|exec|<<)$/
/** A few lines that each double a value would otherwise take all memory. */
const valueLengthMax = 65_536

/** `env` has the variables that are set when the script begins. */
export function readShellVariables(text: string, env: Environment): ShellReading {
  const script = new Script(env)
  try {
    for (const command of commandsIn(text)) script.take(command)
    script.end()
    return script
  } catch (error) {
    if (!(error instanceof ScriptError)) throw error
    return { ...script, failure: { line: error.line, cause: error.message } }
  }
}

class ScriptError extends Error {
  readonly line: number

  constructor(line: number, cause: string) {
    super(cause)
    this.line = line
  }
}

function* commandsIn(text: string): Generator<Command> {
  let [words, line, start, isConditional]: [string[], number, number, boolean] = [[], 1, 1, false]
  const source = `${text}\n`
  for (let at = 0; at < source.length;) {
    token.lastIndex = at
    const found = token.exec(source)
    if (found === null) throw new ScriptError(line, 'a quote or a bracket is not closed')
    const { operator = '', word } = found.groups ?? {}
    if (words.length === 0) start = line
    if (word !== undefined || /^[<>]/.test(operator)) words.push(word ?? operator)
    else if (operator !== '') {
      const hasWords = words.length > 0
      if (hasWords)
        yield { words, line: start, isConditional: isConditional || /^[|&]$/.test(operator) }
      if (/[(){}]/.test(operator)) yield { words: [operator], line, isConditional }
      // A command may follow `&&` on the next line.
      if (hasWords || operator !== '\n') isConditional = /^(&&|\|)/.test(operator)
      words = []
    }
    at += found[0].length
    line += found[0].split('\n').length - 1
  }
}

class Script {
  readonly variables = new Map<string, ShellVariable>()
  readonly referred = new Set<string>()
  readonly skippedLines: number[] = []
  private readonly env: Environment
  /** The `if`, loops and brackets that are open. */
  private readonly blocks: { readonly word: string; readonly line: number }[] = []

  constructor(env: Environment) {
    this.env = env
  }

  take({ words, line, isConditional }: Command): void {
    const [first = ''] = words
    // The patterns of `case` end with a bracket that was never opened.
    if (first === ')' && this.blocks.at(-1)?.word === 'case') return
    if (closing.test(first)) return void this.blocks.pop()
    const at = words.findIndex((word) => !leading.test(word))
    const rest = at < 0 ? [] : words.slice(at)
    for (const word of words.slice(0, at < 0 ? undefined : at + 1))
      if (opening.test(word)) this.blocks.push({ word, line })
    const name = rest.find((word) => !/^\w+=/.test(word))
    if (opaque.test(name ?? '') || rest.includes('<<'))
      throw new ScriptError(line, `only a shell could tell what follows from this command`)
    const doubt = isConditional || this.blocks.length > 0 ? 'it depends on a condition' : undefined
    const isExport =
      words.includes('export') && rest.every((word) => /^([A-Z_]\w*$|\w+=.)/s.test(word))
    if (name === undefined || isExport) this.assign(rest, line, doubt)
    else if (name === 'unset') this.unset(rest.slice(1), line, doubt)
    else this.skip(rest, line)
  }

  end(): void {
    const [open] = this.blocks
    if (open !== undefined) throw new ScriptError(open.line, `'${open.word}' is not closed`)
  }

  private assign(words: readonly string[], line: number, doubt: string | undefined): void {
    for (const word of words) {
      const [, name, written = ''] = /^(\w+)=(.*)$/s.exec(word) ?? []
      if (name === undefined) continue
      const home = written.replace(/^~(?=\/|$)/, '$HOME')
      const { value, unknown } = this.expand(home, valuePart)
      this.variables.set(name, { value, line, unknown: doubt ?? unknown })
    }
  }

  private unset(names: readonly string[], line: number, doubt: string | undefined): void {
    for (const name of names) {
      if (doubt === undefined) this.variables.delete(name)
      else this.variables.set(name, { value: '', line, unknown: doubt })
    }
  }

  /** Whoever writes `NAME = value` or `set NAME=value` means to set the variable, though no shell does. */
  private skip(words: readonly string[], line: number): void {
    const [first = ''] = words
    if (/^(\[\[?|test|if|case|for|echo|printf|[{(])$/.test(first)) return
    this.skippedLines.push(line)
    const unknown = 'expected NAME=value, with no spaces around = and nothing after the value'
    const named = /(?<![\w$]|\$\{)[A-Z_]\w*|(?<=\$\{)\w+(?=:?=)/g
    for (const [name] of words.join(' ').matchAll(named))
      this.variables.set(name, { value: '', line, unknown })
  }

  private expand(text: string, parts: RegExp): Value {
    let value = ''
    let unknown: string | undefined
    for (const [part] of text.matchAll(parts)) {
      const expanded = this.expandPart(part, parts === quotedPart)
      value += expanded.value
      unknown ??= expanded.unknown
      if (value.length > valueLengthMax) return { value: '', unknown: 'it is too long' }
    }
    return { value, unknown }
  }

  private expandPart(part: string, isQuoted: boolean): Value {
    if (part === '$') return { value: '', unknown: 'it has a $ that is not in single quotes' }
    if (part.length === 1) return { value: part }
    if (part.startsWith('\\')) return { value: part === '\\\n' ? '' : part.slice(1) }
    if (!isQuoted && part.startsWith("'")) return { value: part.slice(1, -1) }
    if (!isQuoted && part.startsWith('"')) return this.expand(part.slice(1, -1), quotedPart)
    if (/^(\$\(|`)/.test(part)) return { value: '', unknown: 'it needs a command to be run' }
    const [, bare, braced, operator, fallback = ''] =
      /^\$(?:(\w+)|\{(\w+)(?:(:?[-=])(.*))?\})$/s.exec(part) ?? []
    const name = bare ?? braced
    if (name === undefined) return { value: '', unknown: 'only a shell could expand it' }
    this.referred.add(name)
    const given = Object.hasOwn(this.env, name) ? this.env[name] : undefined
    const found: Value | undefined =
      this.variables.get(name) ?? (given === undefined ? undefined : { value: given })
    const isMissing =
      found === undefined || (operator?.startsWith(':') && found.value === '' && !found.unknown)
    if (isMissing && operator !== undefined) return this.expand(fallback, valuePart)
    return found ?? { value: '', unknown: 'it refers to a variable that is not set' }
  }
}
