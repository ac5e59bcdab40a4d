import { expect, test } from 'vitest'
import { execute } from '../testing/fixture.ts'
import { trackedTask } from './tracked-task.ts'

test.each([[[]], [['--no-async-context-frame']]])(
  'isCurrent is true only within the task’s own async calls, with flags %j',
  async flags => {
    const program = `
      import { executionAsyncResource } from 'node:async_hooks'
      import { setImmediate } from 'node:timers/promises'
      import { trackedTask } from ${JSON.stringify(new URL('./tracked-task.ts', import.meta.url))}
      const tasks = [trackedTask(), trackedTask()]
      const current = () => tasks.map(task => task.isCurrent)
      const work = async () => {
        await setImmediate()
        return current()
      }
      const running = tasks.map(task => task.run(async () => await work()))
      const seen = [current(), ...(await Promise.all(running)), current()]
      // Promises are async resources only while promise hooks slow them down.
      console.log(JSON.stringify([seen, executionAsyncResource() instanceof Promise]))`
    const args = [...flags, '--input-type=module', '--eval', program]
    const { stdout } = await execute(process.execPath, args)
    const outside = [false, false]
    const seen = [outside, [true, false], [false, true], outside]
    expect(JSON.parse(stdout)).toEqual([seen, flags.length > 0])
  },
)

test('tasks nest, and after enter() earlier promises no longer belong to the task', async () => {
  const [outer, inner] = [trackedTask(), trackedTask()]
  await outer.run(() =>
    inner.run(async () => {
      const earlier = Promise.resolve().then(() => [outer.isCurrent, inner.isCurrent])
      inner.enter()
      expect(await earlier).toEqual([true, false])
      expect([outer.isCurrent, inner.isCurrent]).toEqual([true, true])
    }),
  )
})
