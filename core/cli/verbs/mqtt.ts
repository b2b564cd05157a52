// The sessions and retained messages of MQTT.

import { isItem, path } from '../client/api.ts'
import type { Options, Verb } from '../verb.ts'
import { listVerb, sameNames } from './listing.ts'

const searched = (name: string): Options => ({
  search: { value: 'text', about: `only those with this in their ${name}` },
})

export const mqttVerbs: readonly Verb[] = [
  listVerb({
    name: 'list_mqtt_sessions',
    about: 'list the sessions of MQTT clients in a virtual host, connected or not',
    banner: ({ vhost }) => `Listing MQTT sessions in vhost ${vhost} ...`,
    path: ({ vhost }) => path`/mqtt/sessions/${vhost}`,
    options: searched('client id'),
    columns: {
      ...sameNames(
        'client_id',
        'online',
        'user',
        'connection',
        'messages',
        'messages_unacknowledged',
      ),
      ...sameNames('expiry_interval', 'disconnected_at', 'expires_at', 'more_subscriptions'),
      subscriptions: {
        reads: 'subscriptions',
        shown: (all) =>
          [all]
            .flat()
            .filter(isItem)
            .map(({ name }) => name),
      },
      will_topic: 'will.topic',
    },
    usual: ['client_id', 'online', 'messages', 'subscriptions'],
    examples: ['list_mqtt_sessions --search sensor client_id expires_at will_topic'],
  }),
  showVerb(
    'show_mqtt_session',
    'sessions',
    'client_id',
    'show the session of a client, with all subscriptions and its will',
  ),
  {
    name: 'delete_mqtt_session',
    about: 'end a session: close its connection, delete its messages, and publish its will',
    arguments: [{ name: 'client_id' }],
    banner: ({ vhost }, id) => `Deleting the MQTT session of "${id}" in vhost ${vhost} ...`,
    run: async ({ api, vhost }, id = '') => {
      await api.delete(path`/mqtt/sessions/${vhost}/${id}`)
      return undefined
    },
  },
  listVerb({
    name: 'list_mqtt_retained',
    about: 'list the retained messages of a virtual host',
    banner: ({ vhost }) => `Listing retained messages in vhost ${vhost} ...`,
    path: ({ vhost }) => path`/mqtt/retained/${vhost}`,
    options: searched('topic'),
    columns: sameNames(
      'topic',
      'qos',
      'expires_at',
      'payload_bytes',
      'payload',
      'payload_encoding',
    ),
    usual: ['topic', 'qos', 'payload_bytes'],
    examples: ['list_mqtt_retained --search sensors/ topic payload'],
  }),
  showVerb(
    'show_mqtt_retained',
    'retained',
    'topic',
    'show the retained message of a topic, with its properties',
  ),
  {
    name: 'delete_mqtt_retained',
    about: 'delete the retained message of a topic',
    arguments: [{ name: 'topic' }],
    banner: ({ vhost }, topic) =>
      `Deleting the retained message of "${topic}" in vhost ${vhost} ...`,
    run: async ({ api, vhost }, topic = '') => {
      await api.delete(path`/mqtt/retained/${vhost}/${topic}`)
      return undefined
    },
  },
]

function showVerb(name: string, list: string, argument: string, about: string): Verb {
  return {
    name,
    about,
    arguments: [{ name: argument }],
    run: async ({ api, vhost }, given = '') => {
      const value = await api.item(path`/mqtt/${list}/${vhost}/${given}`)
      return { text: JSON.stringify(value, null, 2), value }
    },
  }
}
