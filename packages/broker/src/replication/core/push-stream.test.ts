// The script has the commands of a leader, and these for its stream to replica 2:
//
//   open from=0    send bytes=10    ack offset=4    review

import { runScript, ScriptError } from '@klamm/base/testing'
import { test } from 'vitest'
import { leaderCommand } from '../../partition/core/testing/leader-script.ts'
import { needed, newScriptState } from '../../partition/core/testing/script-state.ts'
import { PushStream } from './push-stream.ts'

test('the script push-stream.txt produces its expected output', () => {
  const state = newScriptState()
  let stream: PushStream
  runScript(new URL('./scripts/push-stream.txt', import.meta.url), command => {
    if (leaderCommand(command, state) !== undefined) return 'ok'
    const leader = needed(state.leader, 'leader')
    switch (command.name) {
      case 'open':
        stream = new PushStream(leader, 2, command.number('from'))
        return 'ok'
      case 'send':
        stream.sent(leader.logEndOffset, command.number('bytes'))
        stream.sentHighWatermark = leader.highWatermark
        return 'ok'
      case 'ack':
        return `frees ${stream.acknowledged(command.number('offset'))}`
      case 'review':
        if (!stream.isAllowed) return 'not allowed'
        return stream.review() + (stream.owesHighWatermark ? ', owes the high watermark' : '')
      default:
        throw new ScriptError(`${command.position}: unknown command`)
    }
  })
})
