// The body of a message, as text, as JSON that one can read, or byte by byte.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { parseKeepingNumbers } from '../../../../shared/exact-json.ts'
import type { ReadMessage } from '../api/types.ts'
import { messagePackText } from './message-pack.ts'
import { bytes } from './numbers.ts'

type Form = 'JSON' | 'MessagePack' | 'Text' | 'Hex'
type Body = Pick<ReadMessage, 'payload' | 'payload_bytes' | 'payload_encoding'>

export function Payload({ body }: { readonly body: Body }): VNode {
  const content = bytesOf(body)
  const json = jsonText(body)
  // Lists and maps of MessagePack are hardly ever text.
  const unpacked = body.payload_encoding === 'base64' ? messagePackText(content) : undefined
  const forms: Form[] = [
    ...(json === undefined ? [] : (['JSON'] as const)),
    ...(unpacked === undefined ? [] : (['MessagePack'] as const)),
    ...(body.payload_encoding === 'string' ? (['Text'] as const) : []),
    'Hex',
  ]
  const [chosen, choose] = useState<Form>()
  const form = chosen !== undefined && forms.includes(chosen) ? chosen : forms[0]
  const shown = {
    JSON: json ?? '',
    MessagePack: unpacked ?? '',
    Text: body.payload,
    Hex: form === 'Hex' ? hexText(content) : '',
  }
  return (
    <div class="payload">
      <div class="payload-tools">
        <fieldset class="choice">
          <legend class="unshown">Show the body as</legend>
          {forms.map((each) => (
            <button
              key={each}
              type="button"
              aria-pressed={each === form}
              onClick={() => choose(each)}
            >
              {each}
            </button>
          ))}
        </fieldset>
        <span>
          {bytes(body.payload_bytes)}
          {content.length < body.payload_bytes && `, the first ${bytes(content.length)} are shown`}
        </span>
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it is scrolled by the keyboard. */}
      <pre tabIndex={0}>{shown[form ?? 'Hex'] || '(empty)'}</pre>
    </div>
  )
}

function bytesOf({ payload, payload_encoding: encoding }: Body): Uint8Array {
  if (encoding === 'string') return new TextEncoder().encode(payload)
  return Uint8Array.from(atob(payload), (character) => character.charCodeAt(0))
}

/** Undefined for what is no JSON, or only a part of it. */
function jsonText({ payload, payload_encoding: encoding }: Body): string | undefined {
  if (encoding !== 'string' || !/^\s*[[{]/.test(payload)) return undefined
  try {
    return JSON.stringify(parseKeepingNumbers(payload), null, 2)
  } catch {
    return undefined
  }
}

const lineBytes = 16

function hexText(content: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < content.length; at += lineBytes) {
    const part = [...content.subarray(at, at + lineBytes)]
    const codes = part.map((byte) => byte.toString(16).padStart(2, '0')).join(' ')
    const text = part.map((byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : '·'))
    lines.push(
      `${at.toString(16).padStart(6, '0')}  ${codes.padEnd(lineBytes * 3)} ${text.join('')}`,
    )
  }
  return lines.join('\n')
}
