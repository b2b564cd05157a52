// The definition of a policy: settings are chosen from a list that says what they do.

import type { VNode } from 'preact'
import { useId } from 'preact/hooks'
import { textIn } from '../../parts/form.tsx'
import type { Setting } from './settings.ts'
import { applyTo, settings } from './settings.ts'

export type Definition = Readonly<Record<string, unknown>>

interface Props {
  readonly definition: Definition
  readonly keys: readonly string[]
  onKeys(keys: readonly string[]): void
  /** The policy's `apply-to`. */
  readonly applied: string
  readonly isOperator: boolean
}

export function DefinitionField(props: Props): VNode {
  const { applied, definition, isOperator, keys, onKeys } = props
  const targets = applyTo[applied]?.targets ?? []
  const offered = settings.filter(
    (setting) =>
      !keys.includes(setting.key) &&
      (setting.isForOperators || !isOperator) &&
      setting.targets.some((target) => targets.includes(target)),
  )
  const groups = [...new Set(offered.map(({ group }) => group))]
  return (
    <fieldset class="arguments">
      <legend>Definition</legend>
      {keys.map((key) => (
        <SettingField
          key={key}
          name={key}
          value={definition[key]}
          onRemove={() => onKeys(keys.filter((each) => each !== key))}
        />
      ))}
      <select
        aria-label="Add a setting"
        value=""
        onChange={({ currentTarget }) => {
          if (currentTarget.value !== '') onKeys([...keys, currentTarget.value])
          currentTarget.value = ''
        }}
      >
        <option value="">Add a setting …</option>
        {groups.map((group) => (
          <optgroup key={group} label={group}>
            {offered
              .filter((setting) => setting.group === group)
              .map(({ help, key }) => (
                <option key={key} value={key}>
                  {key}: {help}
                </option>
              ))}
          </optgroup>
        ))}
      </select>
    </fieldset>
  )
}

interface SettingProps {
  readonly name: string
  readonly value: unknown
  onRemove(): void
}

function SettingField({ name, onRemove, value }: SettingProps): VNode {
  const id = useId()
  const setting = settings.find(({ key }) => key === name)
  return (
    <div class="setting">
      <label for={id}>{name}</label>
      <Control id={id} name={name} type={setting?.type} value={value} />
      <button type="button" class="button bare" aria-label={`Remove ${name}`} onClick={onRemove}>
        ✕
      </button>
      <p class="hint">{setting?.help ?? 'The value is JSON.'}</p>
    </div>
  )
}

interface ControlProps {
  readonly id: string
  readonly name: string
  /** Undefined: this page does not know the setting. */
  readonly type: Setting['type'] | undefined
  readonly value: unknown
}

function Control({ id, name, type, value }: ControlProps): VNode {
  const field = { id, name: fieldName(name) }
  if (type === undefined) {
    return <input {...field} defaultValue={JSON.stringify(value)} required />
  }
  if (type === 'number') {
    return <input {...field} type="number" step="any" defaultValue={textOf(value)} required />
  }
  if (isText(type))
    return <input {...field} defaultValue={textOf(value)} required={type === 'text'} />
  const options = type === 'yes' ? ['true', 'false'] : type
  return (
    <select {...field}>
      {options.map((option) => (
        <option key={option} selected={option === String(value)}>
          {option}
        </option>
      ))}
    </select>
  )
}

function isText(type: Setting['type'] | undefined): type is 'text' | 'textOrEmpty' {
  return type === 'text' || type === 'textOrEmpty'
}

function textOf(value: unknown): string {
  return value === undefined ? '' : String(value)
}

function fieldName(key: string): string {
  return `definition.${key}`
}

export function definitionIn(fields: FormData, keys: readonly string[]): Definition {
  if (keys.length === 0) throw new Error('The policy sets nothing yet: add a setting.')
  return Object.fromEntries(
    keys.map((key) => {
      const text = textIn(fields, fieldName(key))
      const type = settings.find((setting) => setting.key === key)?.type
      return [key, isText(type) || Array.isArray(type) ? text : parsed(key, text)]
    }),
  )
}

function parsed(key: string, text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new Error(`The value of ${key} is not JSON.`)
  }
}
