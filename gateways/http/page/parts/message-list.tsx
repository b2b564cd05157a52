// Messages below each other: a line for each, which opens to show its properties and its body.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { Arguments, ReadMessage } from '../api/types.ts'
import { trialLink } from '../app/trial-address.ts'
import { ArgumentList } from './arguments.tsx'
import { areDeaths, Deaths } from './deaths.tsx'
import { Name } from './name.tsx'
import { bytes, clock, dateAndTime } from './numbers.ts'
import { Payload } from './payload.tsx'
import { Facts } from './section.tsx'

const previewLength = 200

interface Props {
  readonly messages: readonly ReadMessage[]
  /** Lets people choose messages, by their ids. */
  readonly choice?: MessageChoice
  /** Where they are; undefined: nothing leads to the picture of their way. */
  readonly vhost?: string
}

export interface MessageChoice {
  readonly chosen: ReadonlySet<string>
  toggle(id: string): void
}

export function MessageList({ choice, messages, vhost }: Props): VNode {
  return (
    <ol class="messages">
      {messages.map((message, index) => (
        <li key={message.id ?? message.position ?? message.sequence ?? index}>
          {choice !== undefined && message.id !== undefined && (
            <ChoiceBox choice={choice} id={message.id} position={message.position} />
          )}
          <Message message={message} vhost={vhost} />
        </li>
      ))}
    </ol>
  )
}

interface BoxProps {
  readonly choice: MessageChoice
  readonly id: string
  readonly position: number | undefined
}

function ChoiceBox({ choice, id, position }: BoxProps): VNode {
  return (
    <input
      type="checkbox"
      aria-label={`Choose the message at position ${position}`}
      checked={choice.chosen.has(id)}
      onChange={() => choice.toggle(id)}
    />
  )
}

interface MessageProps {
  readonly message: ReadMessage
  readonly vhost?: string | undefined
}

function Message({ message, vhost }: MessageProps): VNode {
  const [isOpen, setOpen] = useState(false)
  return (
    <details class="message" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        {message.offset !== undefined && <span class="message-offset">{message.offset}</span>}
        <span class="message-key">
          <Name text={message.routing_key} />
        </span>
        <span class="message-preview">
          {message.payload_encoding === 'string' ? (
            <Name text={message.payload.slice(0, previewLength)} />
          ) : (
            <i>binary</i>
          )}
        </span>
        <span class="message-size">
          {bytes(message.payload_bytes)}
          {message.arrived_at !== undefined && ` at ${clock(message.arrived_at)}`}
        </span>
      </summary>
      {isOpen && <MessageContent message={message} vhost={vhost} />}
    </details>
  )
}

export function MessageContent({ message, vhost }: MessageProps): VNode {
  const { headers: all = {}, ...properties } = message.properties
  const { 'x-death': deaths, ...others } = all as Arguments
  const headers = areDeaths(deaths) ? others : (all as Arguments)
  return (
    <>
      <div class="columns">
        <div>
          <h3>Message</h3>
          <Facts
            facts={[
              [
                'Exchange',
                message.exchange === '' ? (
                  '(default)'
                ) : (
                  <Name key="exchange" text={message.exchange} />
                ),
              ],
              ['Routing key', <Name key="key" text={message.routing_key} />],
              ['Arrived', message.arrived_at && dateAndTime(message.arrived_at)],
              [
                'Redelivered',
                message.redelivered === undefined ? null : message.redelivered ? 'yes' : 'no',
              ],
            ]}
          />
          <ArgumentList values={properties} />
          {vhost !== undefined && (
            <a href={trialLink(vhost, message)}>Show by which bindings it came here</a>
          )}
        </div>
        {Object.keys(headers).length > 0 && (
          <div>
            <h3>Headers</h3>
            <ArgumentList values={headers} />
          </div>
        )}
      </div>
      {areDeaths(deaths) && <Deaths deaths={deaths} />}
      <Payload body={message} />
    </>
  )
}
