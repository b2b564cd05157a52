import { expect, onTestFinished, test } from 'vitest'
import { Login } from '../../../../gateways/mqtt/session/login.ts'
import { MqttRig } from './session-rig.ts'

test.each([true, false])(
  'a connection does not keep its login, which has the password (clean: %s)',
  async (clean) => {
    // A spy would keep the object itself.
    const logins: WeakRef<Login>[] = []
    const { start } = Login.prototype
    Login.prototype.start = function (this: Login): void {
      logins.push(new WeakRef(this))
      start.call(this)
    }
    onTestFinished(() => {
      Login.prototype.start = start
    })
    const rig = new MqttRig()
    rig.enter(clean)
    // V8 itself may hold an object for a moment, as while it optimizes a function in the background.
    const areKept = (): boolean[] => {
      globalThis.gc?.()
      return logins.map((login) => login.deref() !== undefined)
    }
    await expect.poll(areKept).toEqual([false])
    expect(rig.told).toMatchObject([{ cmd: 'connack', reasonCode: 0 }])
  },
)
