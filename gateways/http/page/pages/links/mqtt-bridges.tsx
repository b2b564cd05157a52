// Bridges to other MQTT brokers: how they do, and how they are defined.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { LinkDefinitions, valueColumn } from './definitions.tsx'
import { ChoiceField, LinesField, UrisField } from './link-fields.tsx'
import { LinksHeader, textColumn } from './link-table.tsx'
import type { LinkStatus } from './statuses.tsx'
import { LinkStatuses } from './statuses.tsx'

type Bridge = LinkStatus & { readonly name: string; readonly uri: string }

const versions = [
  ['mqttv50', 'MQTT 5'],
  ['mqttv311', 'MQTT 3.1.1'],
  ['mqttv31', 'MQTT 3.1'],
] as const

export function MqttBridgesPage(): VNode {
  return (
    <>
      <LinksHeader title="MQTT Bridges" />
      <LinkStatuses<Bridge>
        noun="mqtt-bridges"
        empty="No bridge runs."
        nameOf={({ name }) => name}
        idOf={({ name, vhost = '' }) => pathOf(vhost, name)}
        columns={[textColumn('Remote broker', ({ uri }) => uri)]}
      />
      <LinkDefinitions
        title="Bridges"
        component="mqtt-bridge"
        verb="Add a bridge"
        empty="Add a bridge to share topics with another MQTT broker."
        lost="The bridge stops. Messages that wait for it are deleted."
        columns={[
          valueColumn('Remote broker', (value) => value['uri']),
          valueColumn('Topics', (value) => value['topics']),
        ]}
      >
        <UrisField
          label="URI"
          name="uri"
          hint="mqtt://user:password@host, or mqtts:// for TLS."
          isRequired
        />
        <LinesField
          label="Topics"
          name="topics"
          hint='One per line: pattern, in | out | both, QoS, local prefix, remote prefix. For example: sensors/# out 1 "" site1/'
        />
        <ChoiceField label="Protocol" name="protocol-version" options={versions} />
      </LinkDefinitions>
    </>
  )
}
