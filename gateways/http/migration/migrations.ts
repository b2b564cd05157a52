// Starts a migration, and tells the links of its further steps. From its start on, only they change its state.

import { setTimeout } from 'node:timers/promises'
import type { Definitions } from '../../../shared/definitions/definitions.ts'
import { faultsText } from '../../../shared/definitions/faults.ts'
import { importSteps, runSteps } from '../../../shared/definitions/import.ts'
import type {
  Migration,
  MigrationProgress,
  MigrationStep,
} from '../../../shared/links/migration.ts'
import {
  isUnderWay,
  migrationOf,
  migrationParameter,
  outboxName,
  phaseAfter,
} from '../../../shared/links/migration.ts'
import type { LinkQuestion, LinkStatus } from '../../../shared/links/status.ts'
import { QueueColumn } from '../../../shared/statistics/columns.ts'
import { OldBroker, OldBrokerError, passwordRowOf } from '../../links/migration/old/old-broker.ts'
import { listed } from '../../links/migration/old/vhost-plan.ts'
import type { Api, Query } from '../api.ts'
import { ApiError, badRequest } from '../api-error.ts'
import { sendCommand } from '../definitions/send-command.ts'
import { askLinks } from '../link-status.ts'
import type { Json } from '../lists/list.ts'
import { count } from '../problems/words.ts'
import { shownAddress } from './address.ts'
import type { Client } from './clients.ts'
import { clientLines, clientsHere, clientsThere } from './clients.ts'
import { planOf } from './plan.ts'
import type { Source } from './source.ts'
import { linkedProtocols, sourceOf } from './source.ts'
import { renderStatus } from './status.ts'
import { survey } from './survey.ts'

/** A status waits so long for the old broker. */
const patienceMs = 2000
/** If that is slow, its answer to an earlier question does for so long. */
const freshMs = 15_000

export class Migrations {
  private readonly api: Api
  private isStarting = false
  private asking: Promise<void> | undefined
  private heard: { readonly clients: readonly Client[]; readonly at: number } | undefined

  constructor(api: Api) {
    this.api = api
  }

  async plan(body: Query): Promise<Json> {
    const { api } = this
    try {
      const source = await sourceOf(api, body)
      const found = await survey(api, source, false)
      const state = this.state()
      const own = isUnderWay(state)
        ? [`The migration from ${shownAddress(state.url)} is under way.`]
        : []
      return await planOf(api, source, { ...found, obstacles: [...own, ...found.obstacles] })
    } catch (error) {
      throw asRefusal(error)
    }
  }

  async start(body: Query): Promise<Json> {
    if (this.isStarting) throw conflict('a migration is being started')
    this.isStarting = true
    try {
      const source = await sourceOf(this.api, body)
      const state = this.state()
      await (isUnderWay(state) ? this.renew(state, source, body) : this.begin(source))
    } catch (error) {
      throw asRefusal(error)
    } finally {
      this.isStarting = false
    }
    while (isUnderWay(this.state()) && ((await this.link())?.state ?? 'starting') === 'starting')
      await setTimeout(10)
    return this.status(true)
  }

  async take({ isForced, step }: MigrationStep): Promise<Json> {
    const state = this.state()
    if (!isUnderWay(state)) throw badRequest('no migration is under way')
    const phase = phaseAfter(state.phase, step)
    if (phase === undefined) {
      throw badRequest(
        step === 'undo'
          ? 'it is too late to undo the migration: let it finish, and then migrate the other way'
          : 'the migration is being undone: let that end, and then start again',
      )
    }
    const isRepeated = step !== 'abandon' && phase === state.phase
    if (step !== 'abandon' && !isRepeated && !isForced) await this.checkClients(state, step)
    // Who asks again to follow a step takes back neither its force nor that it does without the old broker.
    if (state.isAbandoned !== true && (!isRepeated || isForced))
      await this.link({ step: { step, isForced } })
    return this.status(false)
  }

  async status(withClients: boolean): Promise<Json> {
    const before = this.state()
    if (!isUnderWay(before)) return renderStatus(before)
    const clients = withClients
      ? {
          there: await this.clientsThereSoon(before),
          here: await clientsHere(this.api, before.vhosts),
        }
      : undefined
    const link = await this.link()
    const state = this.state()
    return isUnderWay(state)
      ? renderStatus(this.withCounts(state, link), link, clients)
      : renderStatus(state)
  }

  /** A link that has failed counts no more, and just then its outboxes grow. */
  private withCounts(state: Migration, link: LinkStatus | undefined): Migration {
    const { statistics, topology } = this.api
    const { counts = [] } = (link?.fields ?? {}) as Partial<MigrationProgress>
    if (link?.state !== 'failed') return { ...state, counts }
    const waitingIn = (vhost: string): number => {
      const outbox = topology.vhosts.get(vhost)?.queues.get(outboxName)
      return outbox === undefined ? 0 : statistics.queueCounters(outbox).value(QueueColumn.ready)
    }
    return {
      ...state,
      counts: counts.map((each) => ({ ...each, there: undefined, waiting: waitingIn(each.vhost) })),
    }
  }

  private async begin(source: Source): Promise<void> {
    const { api } = this
    await this.copy(await this.checked(source, false))
    await passwordRowOf(api.host).write({ password: source.old.password })
    const state: Migration = {
      ...source.facts,
      phase: 'joined',
      isForced: false,
      startedAt: api.host.wall(),
    }
    this.heard = undefined
    const value = JSON.parse(JSON.stringify(state))
    await api.command({ op: 'setGlobalParameter', name: migrationParameter, value })
    api.host.log.info(`the migration from ${shownAddress(state.url)} has started`)
  }

  private async renew(state: Migration, source: Source, body: Query): Promise<void> {
    const { facts, old } = source
    const named = [body['vhosts'] ?? []].flat().length > 0 ? facts.vhosts : state.vhosts
    const isSame =
      shownAddress(facts.url) === shownAddress(state.url) &&
      facts.user === state.user &&
      new Set(named).symmetricDifference(new Set(state.vhosts)).size === 0 &&
      linkedProtocols.every((each) => !body[each] || facts[each] === state[each])
    if (!isSame) {
      throw conflict(
        `a migration of ${listed('vhost', state.vhosts)} from ${shownAddress(state.url)} as user '${state.user}' is under way: finish or undo it before one with other vhosts, addresses or another user`,
      )
    }
    if (state.phase === 'joined')
      await this.copy(await this.checked({ ...source, facts: state }, true))
    const row = passwordRowOf(this.api.host)
    if ((await row.read())?.password === old.password || !isUnderWay(this.state())) return
    await row.write({ password: old.password })
    await this.link({ restart: (await this.link())?.id })
  }

  private async checked(source: Source, isJoined: boolean): Promise<Definitions> {
    const { copied, obstacles } = await survey(this.api, source, isJoined)
    if (obstacles.length > 0) throw badRequest(faultsText(obstacles))
    return copied
  }

  private async copy(definitions: Definitions): Promise<void> {
    const refused = await runSteps(importSteps(definitions), (command) =>
      sendCommand(this.api, command),
    )
    if (refused !== undefined) throw badRequest(`${refused.label}: ${refused.error.text}`)
  }

  private async checkClients(state: Migration, step: 'finish' | 'undo'): Promise<void> {
    const asked = step === 'undo' ? clientsHere(this.api, state.vhosts) : this.clientsThere(state)
    const clients = await asked.catch((error: unknown) => {
      if (!(error instanceof OldBrokerError)) throw error
      const advice =
        error.status === 401
          ? 'Start again to give it a new password.'
          : 'Try again when it is back. If it is gone for good, use finish --abandon.'
      throw badRequest(`${error.message}. ${advice}`)
    })
    if (clients.length === 0) return
    const [side, other] = step === 'undo' ? ['this', 'the old'] : ['the old', 'this']
    const lines = [
      `${side} broker still has ${count(clients.length, 'client')}:`,
      ...clientLines(clients),
      `Point them at ${other} one first. If the step is forced, they stay behind and get no more of its messages.`,
    ]
    throw new ApiError(409, 'clients_connected', lines.join('\n'))
  }

  private async clientsThere(state: Migration): Promise<Client[]> {
    const { host, settings } = this.api
    const { password = '' } = (await passwordRowOf(host).read()) ?? {}
    return clientsThere(new OldBroker(state, password, settings), state.vhosts)
  }

  /** All who wait share one question, so that they do not pile up at a broker which hangs. */
  private async clientsThereSoon(state: Migration): Promise<readonly Client[] | undefined> {
    const { now } = this.api.host
    this.asking ??= this.clientsThere(state)
      .catch(() => undefined)
      .then((clients) => {
        this.heard = clients && { clients, at: now() }
        this.asking = undefined
      })
    await Promise.race([this.asking, setTimeout(patienceMs, undefined, { ref: false })])
    return this.heard !== undefined && now() - this.heard.at < freshMs
      ? this.heard.clients
      : undefined
  }

  private state(): Migration | undefined {
    return migrationOf(this.api.topology.globalParameters)
  }

  private async link(order?: Omit<LinkQuestion, 'links'>): Promise<LinkStatus | undefined> {
    return (await askLinks(this.api.host, { links: 'migration', ...order }))[0]
  }
}

function conflict(reason: string): ApiError {
  return new ApiError(409, 'conflict', reason)
}

function asRefusal(error: unknown): unknown {
  return error instanceof OldBrokerError ? badRequest(error.message) : error
}
