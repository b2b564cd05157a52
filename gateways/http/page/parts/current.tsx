// A form that changes something starts from what the broker has now: what the page shows may be hours old.

import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { RequestError } from '../api/client.ts'
import { request } from '../api/client.ts'
import { focusFirstField } from './dialog.tsx'
import { ErrorNotice } from './notice.tsx'

interface Props<T> {
  /** The path of the API. It is read once. */
  readonly path: string
  children(current: T): VNode
}

export function Current<T>({ children, path }: Props<T>): VNode {
  const [current, setCurrent] = useState<T>()
  const [error, setError] = useState<RequestError>()
  useEffect(() => {
    request<T>('GET', path).then(setCurrent, setError)
  }, [path])
  useEffect(focusFirstField, [current])
  return current === undefined ? <ErrorNotice error={error} /> : children(current)
}
