// Brings a definitions file in. What it would change is shown first, and the import names that plan, so the
// broker does just this or nothing.

import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { RequestError, request } from '../../api/client.ts'
import { keepAdministrator } from '../../api/conditions.ts'
import { change } from '../../api/live.ts'
import { ConfirmButton } from '../../parts/dialog.tsx'
import { CheckField, FileField, Form, textIn, useAct } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { ErrorNotice, say } from '../../parts/notice.tsx'
import { count, counted } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'
import { ImportProgress } from './import-progress.tsx'
import type { Plan } from './plan.tsx'
import { FaultList, PlanView } from './plan.tsx'
import { definitionsPath, ScopeField } from './scope.tsx'

/** What the form said when the plan was asked for. */
interface Choice {
  /** A copy, since the file on disk may be edited meanwhile. */
  readonly file: File
  /** Empty: the whole broker. */
  readonly vhost: string
  readonly prune: boolean
}

interface Planned {
  readonly choice: Choice
  readonly plan: Plan
  /** It takes the place of a plan that the broker has refused to carry out. */
  readonly isRenewed: boolean
}

type Preview = Planned | { readonly faults: string }

export function ImportSection(): VNode {
  const [preview, setPreview] = useState<Preview>()
  const [isRunning, setRunning] = useState(false)
  /** Goes up with each change of the form: an answer about an earlier choice is not shown. */
  const edits = useRef(0)
  const forget = (): void => {
    edits.current++
    setPreview(undefined)
  }
  const show = async (fields: FormData): Promise<void> => {
    forget()
    const asked = edits.current
    const found = await previewOf(await choiceIn(fields), false)
    if (asked === edits.current) setPreview(found)
  }
  const carryOut = async ({ choice, plan }: Planned): Promise<void> => {
    setRunning(true)
    try {
      await change('POST', `${pathFor(choice)}&plan_id=${plan.id}`, choice.file, keepAdministrator)
      const { conflict } = plan.summary
      const rest = conflict === 0 ? '' : `, but for ${count(conflict)} that stay as they are`
      say(`${choice.file.name} was imported${rest}.`)
      forget()
    } catch (error) {
      if (!(error instanceof RequestError && error.code === 'plan_changed')) throw error
      setPreview(await previewOf(choice, true))
    } finally {
      setRunning(false)
    }
  }
  return (
    <Section title="Import">
      <div class="form" inert={isRunning} onChange={forget}>
        <Form verb="Show what would change" act={show}>
          <FileField
            label="Definitions file"
            name="file"
            accept=".json,.yaml,.yml"
            hint="Made here, by RabbitMQ or by hand. Nothing changes before you have seen what."
          />
          <ScopeField label="Into" />
          <CheckField name="prune" label="Delete what the file does not have" />
        </Form>
      </div>
      {preview !== undefined &&
        ('faults' in preview ? (
          <FaultList text={preview.faults} />
        ) : (
          <ImportPlan
            key={preview.plan.id}
            planned={preview}
            isRunning={isRunning}
            act={() => carryOut(preview)}
          />
        ))}
    </Section>
  )
}

async function choiceIn(fields: FormData): Promise<Choice> {
  const chosen = fields.get('file') as File
  const bytes = await chosen.arrayBuffer().catch(() => {
    throw new Error(`${chosen.name} has changed since it was chosen. Choose it again.`)
  })
  const file = new File([bytes], chosen.name)
  return { file, vhost: textIn(fields, 'vhost'), prune: fields.has('prune') }
}

function pathFor({ prune, vhost }: Choice): string {
  return `${definitionsPath(vhost)}?prune=${prune}`
}

async function previewOf(choice: Choice, isRenewed: boolean): Promise<Preview> {
  try {
    const plan = await request<Plan>(
      'POST',
      `${pathFor(choice)}&plan=true`,
      choice.file,
      undefined,
      keepAdministrator,
    )
    return { choice, plan, isRenewed }
  } catch (error) {
    if (error instanceof RequestError && error.status === 400) return { faults: error.message }
    throw error
  }
}

interface PlanProps {
  readonly planned: Planned
  readonly isRunning: boolean
  act(): Promise<void>
}

function ImportPlan({ act, isRunning, planned: { choice, isRenewed, plan } }: PlanProps): VNode {
  const { error, run } = useAct()
  const { add, change: changed, delete: deleted } = plan.summary
  const target = choice.vhost === '' ? 'the whole broker' : `the virtual host ${choice.vhost}`
  return (
    <div class="form import-plan">
      <h3>
        <Name text={`${choice.file.name} into ${target}`} />
      </h3>
      {isRenewed && (
        <p class="notice warning" role="alert">
          Nothing was imported, because the broker has changed since the preview. This is what would
          change now.
        </p>
      )}
      <PlanView plan={plan} />
      <ErrorNotice error={error} />
      <ImportProgress plan={plan} isRunning={isRunning} />
      {add + changed > 0 && deleted === 0 && (
        <button
          type="button"
          class="button accent"
          disabled={isRunning}
          onClick={() => void run(act)}
        >
          Import it
        </button>
      )}
      {deleted > 0 && (
        <ConfirmButton
          verb="Import and delete"
          question={`Import ${choice.file.name} into ${target} and delete ${counted(deleted, 'thing')}?`}
          typed="delete"
          act={act}
        >
          <p>Queues that the file does not have will be lost with their messages.</p>
        </ConfirmButton>
      )}
    </div>
  )
}
