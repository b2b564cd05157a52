// Gives filters the fields of a message. They are found without decoding the other ones.

import { Code, skipValue } from '../../../../shared/amqp10/constructors.ts'
import { Amqp10Form } from '../../../../shared/amqp10/native-form.ts'
import { propertiesToSections } from '../../../../shared/amqp10/properties-to-sections.ts'
import { ElementCursor } from '../../../../shared/amqp10/sections.ts'
import { decodeValue } from '../../../../shared/amqp10/value-reader.ts'
import type { Arena } from '../../../../shared/bus/arena.ts'
import { EntryForm } from '../../../../shared/bus/wire.ts'
import { DecodeError } from '../../../../shared/bytes/decode-error.ts'
import { viewOf } from '../../../../shared/bytes/view.ts'
import type { FilterValue } from '../../../../shared/filter/filter-value.ts'
import { toFilterValue } from '../../../../shared/filter/filter-value.ts'
import type { FilteredMessage, MessageFilter } from '../../../../shared/filter/message-filter.ts'
import { NativePart } from '../../../../shared/message/native-part.ts'
import { PropertyScan } from '../../../../shared/message/properties.ts'

/** The time since 1970, in milliseconds. */
interface WallClock {
  wall(): number
}

/** One object serves one message after another. */
export class MessageFields implements FilteredMessage {
  priority: number = defaultPriority
  private clock: WallClock = { wall: () => 0 }
  private bytes: Uint8Array = new Uint8Array(0)
  /** Where the two sections begin, with their descriptors. -1 if there is none. */
  private propertiesAt = -1
  private applicationAt = -1
  private end = 0
  private readonly native = new NativePart()
  private readonly form = new Amqp10Form()
  private readonly scan = new PropertyScan()
  private readonly cursor = new ElementCursor()

  /**
   * Whether the message that is described at `words[at]` passes `filter`. `clock` is that of the
   * host. A message with malformed properties does not pass: they are not checked when a message is
   * published.
   */
  passes(
    filter: MessageFilter,
    clock: WallClock,
    arena: Arena,
    words: Int32Array,
    at: number,
  ): boolean {
    this.clock = clock
    try {
      this.load(arena, words, at)
      return filter.matches(this)
    } catch (error) {
      if (error instanceof DecodeError) return false
      throw error
    }
  }

  private load(arena: Arena, words: Int32Array, at: number): void {
    const bytes = arena.slab(words[at] as number)
    const extraAt = (words[at + 1] as number) + (words[at + 2] as number)
    const extraSize = words[at + 3] as number
    const propsAt = extraAt + extraSize
    const propsSize = words[at + 4] as number
    const { native, form } = this
    native.look(bytes, extraAt, extraSize)
    if (native.form === EntryForm.amqp10) {
      form.read(bytes, native.at, native.end)
      this.scan.scan(bytes, propsAt, propsSize)
      this.setPriority(this.scan.priority)
      this.enter(bytes, form.bareAt, form.bareAt + form.bareSize)
    } else {
      const origin = { isMqtt: native.form === EntryForm.mqtt, died: false }
      const { bare, priority } = propertiesToSections(bytes, propsAt, propsSize, origin)
      this.setPriority(priority)
      this.enter(bare, 0, bare.length)
    }
  }

  property(place: number): FilterValue {
    const { cursor } = this
    if (this.propertiesAt < 0) return undefined
    cursor.enterSection(this.bytes, this.propertiesAt, this.end, Code.list8)
    if (cursor.left <= place) return undefined
    for (let i = 0; i < place; i++) cursor.next()
    return this.take()
  }

  application(name: string): FilterValue {
    return this.find(name) ? this.take() : undefined
  }

  hasApplication(name: string): boolean {
    return this.find(name)
  }

  wall(): number {
    return this.clock.wall()
  }

  private setPriority(priority: number): void {
    this.priority = priority < 0 ? defaultPriority : priority
  }

  private enter(bytes: Uint8Array, at: number, end: number): void {
    this.bytes = bytes
    this.end = end
    this.propertiesAt = -1
    this.applicationAt = -1
    const view = viewOf(bytes)
    for (let to = at; to < end;) {
      // The properties are a list, and the application properties are a map.
      const valueAt = skipValue(view, to + 1, end)
      const code = view.getUint8(valueAt)
      if (code === Code.map8 || code === Code.map32) this.applicationAt = to
      else this.propertiesAt = to
      to = skipValue(view, valueAt, end)
    }
  }

  // Moves the cursor to the value with this name. Keys that are not strings are ignored.
  private find(name: string): boolean {
    const { cursor } = this
    if (this.applicationAt < 0) return false
    cursor.enterSection(this.bytes, this.applicationAt, this.end, Code.map8)
    const { view } = cursor
    while (cursor.left >= 2) {
      const code = view.getUint8(cursor.at)
      const from = cursor.at + (code === Code.utf8 ? 2 : 5)
      cursor.next()
      if ((code === Code.utf8 || code === Code.utf32) && this.isAt(name, from, cursor.at))
        return true
      cursor.next()
    }
    return false
  }

  private isAt(name: string, at: number, end: number): boolean {
    if (end - at !== name.length) return false
    for (let i = 0; i < name.length; i++) {
      if (this.bytes[at + i] !== name.charCodeAt(i)) return false
    }
    return true
  }

  private take(): FilterValue {
    const from = this.cursor.at
    this.cursor.next()
    return toFilterValue(decodeValue(this.bytes, from, this.cursor.at))
  }
}

const defaultPriority = 4
