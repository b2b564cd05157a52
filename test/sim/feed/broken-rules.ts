// Copies of core/cluster/rules/ with one rule broken in each, to see that the simulator finds out.

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { Rules } from './feed-run.ts'

/** In this file, this text is replaced by that. */
type Edit = readonly [file: string, right: string, wrong: string]

export const mistakes: Readonly<Record<string, readonly Edit[]>> = {
  'blocks are appended wherever the stream ends': [
    ['leader', 'append(made.block.bytes, expected)', 'append(made.block.bytes, undefined)'],
    ['leader', ' && answer.sequence === next', ''],
  ],
  'what is sent again is made anew': [
    ['leader', 'groups: groups.length }', 'groups: groups.length, ops: groups }'],
    [
      'leader',
      'this.halted = false;\n        this.send();',
      `this.ops.groups.unshift(...this.blocks.flatMap(({ ops }) => ops));
       this.made -= this.blocks.length;
       this.blocks.length = 0;
       this.halted = false;
       this.send();`,
    ],
  ],
  'answers behind a failure count': [
    [
      'leader',
      'this.underWay = [];\n        const before',
      `const taken = this.underWay.map(({ answer }) => answer.outcome === 'taken');
       const counted = this.blocks.filter((_, i) => taken[i]);
       this.blocks = this.blocks.filter((_, i) => !taken[i]);
       for (const { block, groups } of counted) this.parts.onCommitted(block, groups);
       this.underWay = [];
       const before`,
    ],
  ],
  'only the last record is looked at': [
    [
      'leader',
      'readSome(stream, this.seen[this.current] + 1, last)',
      'readSome(stream, last, last)',
    ],
    ['leader', 'sequence > this.seen[this.current] + 1', 'false'],
  ],
  'a block is confirmed before those in front of it': [
    [
      'leader',
      'sent.answer = answer;',
      `sent.answer = answer;
       if (answer.outcome === 'taken' && !made.isTold) this.parts.onCommitted(made.block, made.groups);
       made.isTold ||= answer.outcome === 'taken';`,
    ],
    [
      'leader',
      'this.parts.onCommitted(made.block, made.groups);\n    }',
      'if (!made.isTold) this.parts.onCommitted(made.block, made.groups);\n    }',
    ],
  ],
  'blocks count that no stream has': [
    ['pending-blocks', '?.place !== undefined', ' !== undefined'],
    ['pending-blocks', ' && place !== undefined', ''],
  ],
  'only one stream gets a fence': [
    ['fence', 'await place(', 'index === 1 ? follower.readTo(1) : await place('],
  ],
  'a candidate does not withdraw': [['fence', 'if (candidate.isBeaten)', 'if (false)']],
  'the leader removes what it has itself': [['member', 'Math.min(...all)', 'Math.max(...all)']],
  'ops that belong together are parted': [
    [
      'op-queue',
      'return this.groups.splice(0, count);',
      `const taken = this.groups.splice(0, count);
       const last = taken.pop() ?? new Int32Array();
       if (last.length > 3) this.groups.unshift(last.subarray(3));
       return [...taken, last.slice(0, 3)];`,
    ],
  ],
}

const cluster = fileURLToPath(new URL('../../../dist/core/cluster/', import.meta.url))

/** Runs `use` with rules that have these mistakes. `npm run build` must have run. */
export async function withBroken<T>(
  edits: readonly Edit[],
  use: (rules: Rules) => Promise<T>,
): Promise<T> {
  // Beside the right ones, so that they find the same files.
  const folder = mkdtempSync(join(cluster, 'broken-'))
  try {
    cpSync(join(cluster, 'rules'), folder, { recursive: true })
    for (const [name, right, wrong] of edits) {
      const file = join(folder, `${name}.js`)
      const text = readFileSync(file, 'utf8')
      if (!text.includes(right)) throw new Error(`${name}.js is not as this test knows it`)
      writeFileSync(file, text.replaceAll(right, wrong))
    }
    return await use((await import(pathToFileURL(join(folder, 'member.js')).href)) as Rules)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
