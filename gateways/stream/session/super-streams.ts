// The commands for super streams.

import type { Refusal } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { SuperStream, SuperStreamRequest } from '../../bus/stream-declarations.ts'
import {
  hasLineBreak,
  missingPermission,
  requestsToCreate,
  requestsToDelete,
  requestsToUndo,
  requestToCheck,
  streamArguments,
} from '../../bus/stream-declarations.ts'
import { Code, Key } from '../codec/commands.ts'
import type { FieldReader } from '../codec/frame-reader.ts'
import { codeOf } from '../mapping/codes.ts'
import type { StreamClient } from './client.ts'

export class SuperStreams {
  private readonly client: StreamClient
  private isRunning = false
  private onIdle: (() => void) | undefined

  constructor(client: StreamClient) {
    this.client = client
  }

  /** Handles a command that wants an answer. False if it is not about super streams. */
  onCommand(key: number, correlation: number, fields: FieldReader): boolean {
    switch (key) {
      case Key.route: {
        const routingKey = fields.string()
        this.list(key, correlation, fields.string(), routingKey)
        return true
      }
      case Key.partitions:
        this.list(key, correlation, fields.string(), undefined)
        return true
      case Key.createSuperStream: {
        const name = fields.string()
        this.create(correlation, name, fields.strings(), fields.strings(), fields.pairs())
        return true
      }
      case Key.deleteSuperStream:
        this.delete(correlation, fields.string())
        return true
      default:
        return false
    }
  }

  /** Half a super stream must not stay, so a connection that closes waits for the remaining steps. */
  whenIdle(next: () => void): void {
    if (this.isRunning) this.onIdle = next
    else next()
  }

  private answer(key: number, correlation: number, code: number): void {
    this.isRunning = false
    if (this.client.bus.closed) this.onIdle?.()
    else this.client.respond(key, correlation, code).send()
  }

  private list(
    key: number,
    correlation: number,
    name: string,
    routingKey: string | undefined,
  ): void {
    const { client } = this
    client.bus.request(
      registryShard,
      { op: 'superStream', connection: client.bus.slot, name, routingKey },
      (reply) => {
        client
          .respond(key, correlation, codeOf(reply.error))
          .strings(reply.error === undefined ? reply.streams : [])
          .send()
      },
    )
  }

  private create(
    correlation: number,
    name: string,
    partitions: readonly string[],
    bindingKeys: readonly string[],
    properties: ReadonlyMap<string, string>,
  ): void {
    const { client } = this
    const answer = (code: number): void => this.answer(Key.createSuperStream, correlation, code)
    const args = streamArguments(properties)
    const wrong =
      args === undefined ||
      name === '' ||
      name.startsWith('amq.') ||
      hasLineBreak({ name, partitions }) ||
      partitions.length === 0 ||
      partitions.length !== bindingKeys.length ||
      partitions.length > client.settings.partitionsMax ||
      new Set(partitions).size !== partitions.length ||
      partitions.some((partition) => partition === '' || partition.startsWith('amq.'))
    if (wrong) return answer(Code.preconditionFailed)
    const wanted = { name, partitions, bindingKeys, arguments: args }
    const onNamesChecked = (code: number, isUnfinished = false): void => {
      if (code !== Code.ok) return answer(code)
      const requests = requestsToCreate(client.bus.slot, wanted)
      this.run(requests, 0, (error, succeeded) => {
        // The streams of an earlier attempt may have messages by now.
        if (error === undefined || isUnfinished) return answer(codeOf(error))
        this.run(requestsToUndo(requests.slice(0, succeeded)), 0, () => answer(codeOf(error)))
      })
    }
    this.ifPermitted(name, partitions, answer, () => this.checkNames(wanted, onNamesChecked))
  }

  private ifPermitted(
    name: string,
    partitions: readonly string[],
    refuse: (code: number) => void,
    next: () => void,
  ): void {
    const { bus } = this.client
    bus.request(registryShard, requestToCheck(bus.slot, name, partitions), (answer) => {
      const refusal = missingPermission(answer)
      if (refusal === undefined) next()
      else refuse(codeOf(refusal))
    })
  }

  /** Calls `next` with ok if neither such an exchange nor such a stream exists, or if an earlier attempt was cut short. */
  private checkNames(
    { name, partitions, bindingKeys }: SuperStream,
    next: (code: number, isUnfinished?: boolean) => void,
  ): void {
    const { bus } = this.client
    const op = { op: 'superStream', connection: bus.slot, name, routingKey: undefined } as const
    bus.request(registryShard, { ...op, wanted: { partitions, bindingKeys } }, ({ error }) => {
      if (error === undefined) return next(Code.streamExists)
      if (error.reason === 'precondition') return next(Code.ok, true)
      if (codeOf(error) !== Code.noStream) return next(codeOf(error))
      bus.request(
        registryShard,
        { op: 'describeStreams', connection: bus.slot, streams: partitions },
        (reply) => {
          if (reply.error !== undefined) return next(codeOf(reply.error))
          // A stream that the user may not see could exist, and must not be deleted if a later step fails.
          const codes = reply.refused.map((each) =>
            each === null ? Code.streamExists : codeOf(each),
          )
          return next(codes.find((code) => code !== Code.noStream) ?? Code.ok)
        },
      )
    })
  }

  private delete(correlation: number, name: string): void {
    const { bus } = this.client
    const answer = (code: number): void => this.answer(Key.deleteSuperStream, correlation, code)
    // Such an exchange cannot be deleted, so the streams that are bound to it have to stay too.
    if (name.startsWith('amq.')) return answer(Code.accessRefused)
    const op = { op: 'superStream', connection: bus.slot, name, routingKey: undefined } as const
    bus.request(registryShard, op, (reply) => {
      if (reply.error !== undefined) return answer(codeOf(reply.error))
      const requests = requestsToDelete(bus.slot, name, reply.streams)
      this.ifPermitted(name, reply.streams, answer, () =>
        this.run(requests, 0, (error) => answer(codeOf(error))),
      )
    })
  }

  /** Sends one request after the other, until one is refused. It goes on if the connection closes. */
  private run(
    requests: readonly SuperStreamRequest[],
    index: number,
    next: (error: Refusal | undefined, succeeded: number) => void,
  ): void {
    const op = requests[index]
    if (op === undefined) return next(undefined, index)
    const { bus } = this.client
    this.isRunning = true
    bus.beginWait()
    bus.port.request(registryShard, op, {
      onReply: ({ error }) => {
        bus.endWait()
        bus.guard(() => (error ? next(error, index) : this.run(requests, index + 1, next)))
      },
    })
  }
}
