// Asks where the old broker is, and shows the plan before it offers the start.

import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { request } from '../../api/client.ts'
import { change } from '../../api/live.ts'
import { Form, TextArea, TextField, textIn } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { bytes, count } from '../../parts/numbers.ts'
import { Facts, Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'
import { countColumn, nameColumn, Sentences } from './parts.tsx'
import type { Plan, PlannedVhost } from './types.ts'

interface Planned {
  /** What the form said. */
  readonly source: object
  readonly plan: Plan
}

export function StartSection(): VNode {
  const [planned, setPlanned] = useState<Planned>()
  /** Goes up with each change of the form: the plan of an earlier source is not shown. */
  const edits = useRef(0)
  const forget = (): void => {
    edits.current++
    setPlanned(undefined)
  }
  const show = async (fields: FormData): Promise<void> => {
    forget()
    const asked = edits.current
    const vhosts = textIn(fields, 'vhosts').split(/\r?\n/).filter(Boolean)
    const source = { ...Object.fromEntries(fields), vhosts }
    const plan = await request<Plan>('POST', 'migration/plan', source)
    if (asked === edits.current) setPlanned({ source, plan })
  }
  return (
    <>
      <Section title="Move in from RabbitMQ, LavinMQ or another Warren">
        <div class="form" onInput={forget}>
          <Form verb="Show the plan" act={show}>
            <LoginFields />
            <TextArea
              label="Virtual hosts"
              name="vhosts"
              rows={2}
              hint="One in each line. Empty: all."
            />
            <details>
              <summary>Its listeners are behind a port mapping or a load balancer</summary>
              <div class="form">
                <TextField label="AMQP" name="amqp" hint="As host:5672, or amqps://host:5671" />
                <TextField label="Streams" name="stream" />
                <TextField label="MQTT" name="mqtt" />
              </div>
            </details>
          </Form>
        </div>
      </Section>
      {planned && <PlanSection {...planned} />}
    </>
  )
}

export function LoginFields({ from }: { readonly from?: string }): VNode {
  return (
    <>
      <TextField
        label="Address"
        name="from"
        value={from}
        isRequired
        hint="That of its management page, as http://rabbit.example:15672"
      />
      <TextField label="User" name="user" hint="An administrator there, with all permissions." />
      <TextField label="Password" name="password" type="password" autocomplete="new-password" />
    </>
  )
}

const columns = [
  nameColumn('vhost', 'Virtual host'),
  countColumn('users', 'Users'),
  countColumn('queues', 'Queues'),
  countColumn('messages', 'Messages'),
  countColumn('bytes', 'Size', bytes),
]

function PlanSection({ plan, source }: Planned): VNode {
  const { obstacles, vhosts } = plan
  const clients = Object.entries(plan.clients).map(
    ([protocol, some]) => `${count(some)} by ${protocol}`,
  )
  const also = vhosts.flatMap((each) => each.also.map((line) => `${line} in vhost '${each.vhost}'`))
  return (
    <Section title="Plan">
      <div class="migration">
        <Facts
          facts={[
            ['From', <Name key="from" text={`${plan.product} at ${plan.from}`} />],
            ['Time', plan.estimate],
            ['Clients there', <Name key="clients" text={clients.join(', ') || 'none'} />],
          ]}
        />
        <Table<PlannedVhost>
          label="What moves"
          items={vhosts}
          columns={columns}
          keyOf={({ vhost }) => vhost}
        />
        <Sentences title="Also moves" lines={also} />
        <Sentences title="What will differ" lines={plan.differences} />
        <Sentences title="What cannot move" lines={plan.cannot_move} />
        <Sentences title="It cannot start yet" tone="bad" lines={obstacles} />
        {obstacles.length === 0 && (
          <Form verb="Start the migration" act={() => change('POST', 'migration/start', source)}>
            <p class="quiet">
              This copies the definitions and joins the brokers. It can be undone.
            </p>
          </Form>
        )}
      </div>
    </Section>
  )
}
