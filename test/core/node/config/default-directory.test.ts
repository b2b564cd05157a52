import { expect, test } from 'vitest'
import { defaultDataDirectory } from '../../../../core/node/config/default-directory.ts'

test.each([
  ['linux', { HOME: '/home/ada' }, '/home/ada/.local/state/warren'],
  ['linux', { HOME: '/home/ada', XDG_STATE_HOME: '/state' }, '/state/warren'],
  ['linux', { HOME: '/home/ada', XDG_STATE_HOME: 'state' }, '/home/ada/.local/state/warren'],
  ['linux', {}, '/var/lib/warren'],
  ['darwin', { HOME: '/Users/ada' }, '/Users/ada/Library/Application Support/warren'],
  ['win32', { LOCALAPPDATA: 'C:/Users/ada/AppData/Local' }, 'C:/Users/ada/AppData/Local/warren'],
] as const)('on %s with %j, the data directory is %s', (platform, env, path) => {
  expect(defaultDataDirectory(env, platform, () => false)).toBe(path)
})

test.each(['node.json', 'metadata'])(
  'the data directory of release 7094209 stays in use if it has %s',
  (name) => {
    const exists = (path: string): boolean => path === `warren-data/${name}`
    expect(defaultDataDirectory({ HOME: '/home/ada' }, 'linux', exists)).toBe('warren-data')
  },
)
