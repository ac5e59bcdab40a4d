// klamm cluster autopilot: each broker's role, and the autopilot's latest decisions.

import { autopilotProblems } from '@klamm/inspect/health/rule'
import type { Command } from 'commander'
import { isHumanReadable, printJson, printRows, printStatus, write } from '../output.ts'
import { AdminCommand } from './admin-command.ts'
import { timeText } from './queue/queue-output.ts'

export function autopilotCommand(): Command {
  return new AdminCommand('autopilot')
    .description("show each broker's role, and the autopilot's latest decisions with their reasons")
    .connected(async ({ admin, globals }) => {
      const { autopilot } = await admin.describeCluster({ includeAutopilot: true })
      if (!isHumanReadable(globals)) return printJson(autopilot ?? null)
      if (autopilot === undefined) return printStatus('the autopilot is off')
      const { brokers, decisions } = autopilot
      if (brokers.length > 0) {
        printRows(globals, brokers, [
          { title: 'BROKER', cell: row => row.brokerId },
          { title: 'ROLE', cell: row => `${row.role}${row.isNeeded ? ' (needed)' : ''}` },
          { title: 'VOTER', cell: row => (row.isVoter ? 'yes' : 'no') },
          {
            title: 'AWAY SINCE',
            cell: ({ awaySinceMs: ms }) => (ms < 0 ? undefined : timeText(ms)),
          },
        ])
        write('')
      }
      if (decisions.length > 0) {
        printRows(globals, decisions, [
          { title: 'TIME', cell: row => timeText(row.atMs) },
          { title: 'DECISION', cell: row => row.action },
          { title: 'REASON', cell: row => row.reason },
        ])
      }
      for (const { message } of autopilotProblems(autopilot)) printStatus(message)
    })
}
