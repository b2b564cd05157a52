// A map of limited size, for keys that clients choose. When it is full, it forgets what was not used for longest.
// The order of a plain Map is too slow for that: V8 walks over all deleted entries to find the oldest one.

import { LRUCache } from 'lru-cache'

export class RecentMap<V extends object | boolean | number> extends LRUCache<string, V> {
  /** `onForgotten` gets each value that has to make room. */
  constructor(sizeMax: number, onForgotten?: (value: V) => void) {
    // With `max`, the memory for all entries would be taken at once.
    super({
      maxSize: sizeMax,
      sizeCalculation: () => 1,
      ...(onForgotten && {
        dispose: (value, _key, reason) => {
          if (reason === 'evict') onForgotten(value)
        },
      }),
    })
  }
}
