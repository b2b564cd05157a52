// Shell completion, and links with the names of RabbitMQ's tools.

import { chmodSync, mkdirSync, realpathSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import type { Api } from '../client/api.ts'
import { path } from '../client/api.ts'
import { readContexts } from '../client/contexts.ts'
import { findVerb } from '../command-line.ts'
import { usageError } from '../errors.ts'
import { toolNames } from '../tools.ts'
import type { Call, NamedKind, Options, Verb } from '../verb.ts'
import { onFile } from './definitions.ts'

/** Each script runs `warren complete`, which prints the possible next words. */
const scripts: Readonly<Record<string, string>> = {
  bash: `_warren() {
  local IFS=$'\\n'
  COMPREPLY=($(compgen -W "$(warren complete -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _warren warren`,
  zsh: `#compdef warren
_warren() {
  local -a found
  found=("\${(@f)$(warren complete -- "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  [[ -n $found ]] && compadd -a found || _files
}
compdef _warren warren`,
  fish: `complete -c warren -a '(warren complete -- (commandline -opc)[2..] (commandline -ct) 2>/dev/null)'`,
}

/** `verbs` and `options` are what completion offers. */
export function shellVerbs(verbs: () => readonly Verb[], options: Options): readonly Verb[] {
  return [
    {
      name: 'completion',
      about: 'print a script that makes a shell complete verbs, options and names',
      arguments: [{ name: 'shell', choices: Object.keys(scripts) }],
      examples: [
        'completion bash >> ~/.bashrc',
        'completion zsh >> ~/.zshrc',
        'completion fish > ~/.config/fish/completions/warren.fish',
      ],
      run: (_, shell = '') => {
        const script = scripts[shell]
        if (script === undefined) throw usageError(`there is no completion for ${shell}`)
        return script
      },
    },
    {
      name: 'complete',
      about: 'print the words that can come next; for shells',
      arguments: [{ name: 'word', optional: true, many: true }],
      run: async (call, ...words) => (await complete(call, verbs(), options, words)).join('\n'),
    },
    {
      name: 'link',
      about: "put links in a folder, so that this program runs by the names of RabbitMQ's tools",
      arguments: [{ name: 'folder' }],
      examples: ['link /usr/local/bin'],
      run: (_, folder = '') => {
        const program = realpathSync(process.argv[1] ?? '')
        const names = toolNames.filter((name) => name !== 'warren')
        onFile(() => {
          mkdirSync(folder, { recursive: true })
          // In a clone it is not executable yet. An installed one is, and may belong to root.
          if ((statSync(program).mode & 0o111) === 0) chmodSync(program, 0o755)
          for (const name of names) {
            rmSync(join(folder, name), { force: true })
            symlinkSync(program, join(folder, name))
          }
        })
        return `${names.join(', ')} in ${folder} are Warren now`
      },
    },
  ]
}

async function complete(
  call: Call,
  verbs: readonly Verb[],
  options: Options,
  words: readonly string[],
): Promise<readonly string[]> {
  const last = words.at(-1) ?? ''
  const before = words.slice(0, -1).filter((word) => !word.startsWith('-'))
  const found = findVerb(verbs, before)
  if (last.startsWith('-')) {
    const all = { ...options, ...found?.verb.options }
    const names = Object.keys(all).filter((name) => all[name]?.ignored !== true)
    return starting(
      last,
      names.map((name) => `--${name}`),
    )
  }
  if (found === undefined) {
    const names = verbs.map(({ name }) => name.split(' '))
    const next = names.filter((parts) => before.every((word, index) => parts[index] === word))
    return starting(last, [...new Set(next.map((parts) => parts[before.length] ?? ''))])
  }
  const { arguments: wanted = [] } = found.verb
  const choices = (wanted[found.given.length] ?? wanted.at(-1))?.choices ?? []
  return starting(last, typeof choices === 'string' ? await namesOf(call, choices) : choices)
}

function starting(begin: string, names: readonly string[]): string[] {
  return names.filter((name) => name !== '' && name.startsWith(begin))
}

async function namesOf({ api, vhost }: Call, kind: NamedKind): Promise<readonly string[]> {
  if (kind === 'contexts') return Object.keys(readContexts(process.env).contexts)
  const inVhost = kind === 'queues' || kind === 'exchanges'
  return names(api, inVhost ? path`/${kind}/${vhost}` : `/${kind}`)
}

async function names(api: Api, at: string): Promise<string[]> {
  try {
    return (await api.list(`${at}?columns=name`)).map(({ name }) => String(name))
  } catch {
    // An error message would only disturb what the user is typing.
    return []
  }
}
