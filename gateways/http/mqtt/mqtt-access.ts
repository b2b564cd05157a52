// What a user may do with the topics and sessions of a vhost: what they could do as a client of MQTT.

import type { Refusal } from '../../../shared/errors.ts'
import { filterGradually } from '../../../shared/gradual.ts'
import { topicToRoutingKey } from '../../../shared/message/native-part.ts'
import type { Principal } from '../../../shared/topology/permissions.ts'
import {
  checkAccess,
  checkTopicAccess,
  hasTopicPermissions,
} from '../../../shared/topology/permissions.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { Access, Permission } from '../../../shared/topology/rights.ts'
import { rightsOf } from '../../../shared/topology/rights.ts'
import { inTurns } from '../../../shared/turns.ts'
import type { ApiUser } from '../access.ts'
import type { Api } from '../api.ts'
import { badRequest } from '../api-error.ts'
import type { ListQuery } from '../lists/list-query.ts'

/** A directory or a web service is asked about each name by a request of its own. */
const backendQuestionsMax = 1000

export class MqttAccess {
  readonly user: ApiUser
  readonly vhost: VhostRecord
  private readonly api: Api
  private readonly who: Principal
  private readonly exchange: string

  constructor(api: Api, user: ApiUser, vhost: VhostRecord) {
    this.api = api
    this.user = user
    this.vhost = vhost
    this.who = { user: user.name, rights: user.grant && rightsOf(user.grant) }
    this.exchange = api.settings['mqtt.exchange']
  }

  /** Whether topic permissions may keep the user from reading some topics. */
  get isLimitedByTopics(): boolean {
    return hasTopicPermissions(
      this.api.topology.users,
      this.who,
      this.vhost.name,
      this.exchange,
      'read',
    )
  }

  onExchange(access: Access): Permission {
    return { kind: 'exchange', name: this.exchange, access }
  }

  onKey(key: string, access: Access): Permission {
    return { kind: 'topic', name: this.exchange, access, key }
  }

  /** What it takes to subscribe to a topic or a filter. */
  toRead(topic: string): Permission[] {
    return [this.onExchange('read'), this.onKey(topicToRoutingKey(topic), 'read')]
  }

  /** Why the user lacks one of them. `clientId` is what `{client_id}` stands for in topic permissions. */
  async refusalOf(
    permissions: readonly Permission[],
    clientId?: string,
  ): Promise<Refusal | undefined> {
    await this.askBackend(permissions)
    const who = { ...this.who, clientId }
    return permissions
      .values()
      .map((each) => this.check(who, each))
      .find(Boolean)
  }

  /** The items for which the user has all that `needs` names; or with `isAnyEnough`, some of it. */
  async permitted<T>(
    items: readonly T[],
    needs: (item: T) => readonly Permission[],
    {
      clientId,
      isAnyEnough = false,
    }: { readonly clientId?: string; readonly isAnyEnough?: boolean } = {},
  ): Promise<readonly T[]> {
    if (this.who.rights?.answers !== undefined) await this.askBackend(items.flatMap(needs))
    const who = { ...this.who, clientId }
    const allows = (permission: Permission): boolean => this.check(who, permission) === undefined
    return inTurns(
      filterGradually(items, (item) =>
        isAnyEnough ? needs(item).some(allows) : needs(item).every(allows),
      ),
    )
  }

  /** A backend is asked only about the items that a request searches for. */
  worthAsking<T>(
    items: readonly T[],
    nameOf: (item: T) => string,
    { name, search }: ListQuery,
  ): readonly T[] {
    const wanted = name ?? search
    if (this.who.rights?.answers === undefined || wanted === undefined) return items
    return items.filter((item) => wanted.test(nameOf(item)))
  }

  private check(who: Principal, { access, key = '', kind, name }: Permission): Refusal | undefined {
    const { users } = this.api.topology
    if (kind !== 'topic') return checkAccess(users, who, this.vhost.name, kind, name, access)
    return checkTopicAccess(
      users,
      who,
      this.vhost.name,
      name,
      key,
      access === 'write' ? 'write' : 'read',
    )
  }

  private async askBackend(permissions: readonly Permission[]): Promise<void> {
    const answers = this.who.rights?.answers
    const { external } = this.user
    if (answers === undefined || external === undefined) return
    const unknown = new Map<string, Permission>()
    for (const each of permissions) {
      if (!answers.has(each)) unknown.set(JSON.stringify(each), each)
      if (unknown.size > backendQuestionsMax)
        throw badRequest(
          `The backend of this user would have to be asked about more than ${backendQuestionsMax} names. Search for fewer.`,
        )
    }
    const asked = [...unknown.values()]
    if (asked.length > 0) answers.add(asked, await external.allows(this.vhost.name, asked))
  }
}
