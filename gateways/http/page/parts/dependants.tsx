// For the dialog that deletes a queue or exchange: whose messages come there when they die, or match no binding.

import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { request } from '../api/client.ts'
import type { Page } from '../api/types.ts'
import { visible } from './name.tsx'
import { ErrorNotice } from './notice.tsx'
import { count } from './numbers.ts'

type Dependants = Page<{ readonly text: string }>

const namedMax = 10

/**
 * What the dialog has to say of the queue or exchange under `path` in the API. Undefined until the broker has
 * answered: nobody is to confirm before that.
 */
export function useDependants(path: string): VNode | null | undefined {
  const [answer, setAnswer] = useState<Dependants | Error>()
  useEffect(() => {
    request<Dependants>('GET', `${path}/dependants?page=1&page_size=${namedMax}`).then(
      setAnswer,
      setAnswer,
    )
  }, [path])
  if (answer === undefined) return undefined
  if (answer instanceof Error) return <ErrorNotice error={answer} />
  const { items, total_count: total } = answer
  if (total === 0) return null
  return (
    <div class="notice warning dependants">
      <p>These depend on it, so their messages may be lost from then on:</p>
      <ul>
        {items.map(({ text }) => (
          <li key={text}>{visible(text)}</li>
        ))}
      </ul>
      {total > namedMax && <p>And {count(total - namedMax)} more.</p>}
    </div>
  )
}
