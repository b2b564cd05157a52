// Reads the maps whose members are grouped into sections: `key.NAME.FIELD`, or `key.NAME.FIELD.ITEM`.

import type { MapSetting, MapValue, SectionField } from './setting.ts'

interface SectionMember {
  readonly name: string
  readonly field: string
  readonly kind: SectionField
  /** The number in a list or the name in a map. It is empty for other fields. */
  readonly item: string
}

/** The values of the fields that are written in a section. */
export type Section = Readonly<Record<string, unknown>>

/**
 * Splits a member at the first field in it, so names and items may contain the separator. That is `_`
 * in the names of environment variables.
 */
export function splitSectionMember(
  { fields }: MapSetting,
  member: string,
  separator: '.' | '_' = '.',
): SectionMember | undefined {
  for (let at = member.indexOf(separator); at > 0; at = member.indexOf(separator, at + 1)) {
    const rest = member.slice(at + 1)
    for (const [field, kind] of Object.entries(fields ?? {})) {
      const item = rest.slice(field.length + 1)
      const start = field.replaceAll('.', separator)
      const itemForm = kind === 'list' ? /^\d+$/ : kind === 'map' ? /./ : /^$/
      if (itemForm.test(item) && rest === (item === '' ? start : start + separator + item))
        return { name: member.slice(0, at), field, kind, item }
    }
  }
  return undefined
}

export function isSecretMember(setting: MapSetting, member: string): boolean {
  return (
    splitSectionMember(setting, member)?.kind === 'secret' ||
    /(^|\.)client_(secret|assertion)$/.test(member)
  )
}

/** The sections by their names, in the order in which they are written. */
export function readSections(setting: MapSetting, members: MapValue): Map<string, Section> {
  const lines = members.flatMap(([member, text]) => {
    const parts = splitSectionMember(setting, member)
    return parts === undefined ? [] : { ...parts, text }
  })
  const sections = new Map<string, Section>()
  for (const { field, kind, name, text } of lines) {
    const items = lines.filter((line) => line.name === name && line.field === field)
    let value: unknown = text
    if (kind === 'boolean') value = text === 'true'
    if (kind === 'map') value = items.map((line) => [line.item, line.text])
    if (kind === 'list')
      value = items.sort((a, b) => Number(a.item) - Number(b.item)).map((line) => line.text)
    sections.set(name, { ...sections.get(name), [field]: value })
  }
  return sections
}
