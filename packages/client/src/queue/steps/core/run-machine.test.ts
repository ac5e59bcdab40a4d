import { InvariantError, present } from '@klamm/base'
import { runScript, type ScriptCommand } from '@klamm/base/testing'
import type { JobStep } from '@klamm/protocol/jobs'
import { test } from 'vitest'
import { type Call, RunMachine } from './run-machine.ts'

test.for(['order', 'endings', 'undo', 'deploys'])('a run follows the script %s', script => {
  let machine: RunMachine<Call>
  runScript(new URL(`./scripts/${script}.txt`, import.meta.url), command => {
    try {
      if (command.name === 'run') machine = machineOf(command)
      const answer = command.name === 'run' ? undefined : input(machine, command)
      return [answer ?? [], turns(machine, Number(command.string('turns', 'Infinity')))]
        .flat()
        .join('\n')
    } catch (error) {
      if (error instanceof InvariantError) return `violation: ${error.message}`
      throw error
    }
  })
})

/** `name:after:order`, without the order if it is open, and with `:failed` or `:movable`. */
function stepOf(text: string): JobStep {
  const [name = '', after, order, flag] = text.split(':')
  const end = order ? { order: +order, [flag === 'failed' ? 'failedAt' : 'endedAt']: 1 } : {}
  const mayMove = flag === 'movable'
  return {
    name,
    kind: 'run',
    startedAt: 0,
    after: after ? Number(after) : undefined,
    mayMove,
    ...end,
  }
}

function machineOf(command: ScriptCommand): RunMachine<Call> {
  const removed = command.list('removed', [])
  const undo = command.list('undo', []).map(text => {
    const [name = '', rank] = text.split(':')
    return { name, rank: Number(rank), attempt: 1 }
  })
  return new RunMachine({
    steps: command.list('steps', []).map(stepOf),
    isUnmarked: command.boolean('unmarked'),
    isRemoved: name => removed.includes(name),
    interrupted: command.list('interrupted', []),
    undo: undo.length > 0 ? undo : undefined,
  })
}

function input(machine: RunMachine<Call>, command: ScriptCommand): string | undefined {
  const call = (): Call => present(machine.calls.get(command.string('step')), 'it has been called')
  const inputs: Record<string, () => unknown> = {
    call() {
      const [name, isInner] = [command.string('step'), command.boolean('inner')]
      return machine.begin({ name, kind: 'run', isInner }, machine.replay.begin(name, false))
    },
    end: () => void machine.ended(stepOf(command.string('step'))),
    patched: () =>
      machine.patched(command.string('step'), {
        enabled: !command.boolean('disabled'),
        impliedBy: command.string('by', ''),
      }),
    unreached: () => machine.unreached ?? 'nothing',
    wait: () => machine.waitStarted(call()),
    park: () => machine.parks(call()),
    fail: () => (machine.failed(call()) ? 'rejects' : 'stays pending'),
    work: () => machine.workStarted(),
    done: () => machine.workEnded(),
    stop: () => machine.stop(),
    abort: () => void machine.abort('cancelled'),
    return: () => machine.returned(),
    drain: () => machine.drain(),
    drop: () => machine.drop(),
    continue: () => (machine.continued() ? 'wake' : 'no wake'),
    timeout: () => {
      const hold = machine.timedOut()
      if (hold === undefined || hold === 'skipped') return hold ?? 'not yet'
      if ('uncalled' in hold) return `may ${hold.end} overtake ${hold.uncalled}?`
      return `${hold.step} is ${hold.reason}${hold.newStep ? `, and ${hold.newStep} is new` : ''}`
    },
  }
  const answer = (inputs[command.name] ?? (() => command.unknown()))()
  return answer === undefined ? undefined : `${command.name}: ${answer}`
}

/** The effects until the machine needs another input. */
function turns(machine: RunMachine<Call>, limit: number): string[] {
  if (limit === 0) return []
  const effect = machine.turn()
  if (effect.type === 'deliver')
    return [`deliver ${effect.call.name}`, ...turns(machine, limit - 1)]
  if (effect.type === 'start')
    return [`start ${effect.calls.map(({ name }) => name)}`, ...turns(machine, limit - 1)]
  if (effect.type === 'blocked') return [`blocked by ${effect.missing.name}`]
  return [machine.isUndoing ? 'undoing' : effect.type]
}
