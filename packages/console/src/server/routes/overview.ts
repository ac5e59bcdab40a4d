// The overview and its charts.

import type { Logger } from '@klamm/base/env'
import { limitedViewText, readVisibility } from '@klamm/inspect/state/visibility'
import { Hono } from 'hono'
import type { Findings } from '../../api/attention.ts'
import type { ChartEvent, View } from '../../api/overview.ts'
import type { CallOptions, ConsoleEnv, UserContext } from '../context.ts'
import { ignoreKafkaError } from '../errors.ts'
import type { Settings } from '../options.ts'
import { attentionOf } from '../overview/attention.ts'
import { History, type Source } from '../overview/history.ts'
import { metricsSource } from '../overview/metrics-source.ts'
import { overviewOf } from '../overview/overview.ts'
import { protocolSource } from '../overview/protocol-source.ts'
import { scraperOf } from '../overview/scrape.ts'
import { surveyOf } from '../overview/survey.ts'
import { permissionsOf } from '../permissions.ts'

export function overviewRoutes(settings: Settings, events: readonly ChartEvent[], log: Logger) {
  const historyOf =
    (sourceOf: (user: UserContext) => Source) => (user: UserContext, closed: AbortSignal) => {
      const history = new History(sourceOf(user), user.clock)
      void history.run(closed, log)
      return history
    }
  const scrape = scraperOf(settings, log)
  const fromProtocol = historyOf(protocolSource)
  const fromMetrics = scrape && historyOf(({ clock }) => metricsSource(() => scrape(clock), clock))
  return new Hono<ConsoleEnv>()
    .get('/overview', async c => {
      const overview = overviewOf(await surveyOf(c.var.context))
      if (overview.health.status !== 'healthy') return c.json(overview)
      const { limits } = await viewOf(c.var.context)
      if (limits === null) return c.json(overview)
      const unchecked = ['the topics that ACLs may hide from your user']
      return c.json({ ...overview, health: { status: 'limited', reasons: [], unchecked } })
    })
    .get('/attention', async c => {
      const user = c.var.context
      const [attention, { limits }] = await Promise.all([attentionOf(user), viewOf(user)])
      if (limits === null) return c.json(attention)
      const limited = <T>(findings: Findings<T>, what: string): Findings<T> => {
        const hidden = `the ${what} that ACLs may hide from your user`
        return { ...findings, unchecked: [...findings.unchecked, hidden] }
      }
      const { groups, queues } = attention
      return c.json({ groups: limited(groups, 'groups'), queues: limited(queues, 'queues') })
    })
    .get('/view', async c => c.json(await viewOf(c.var.context)))
    .get('/series', async c => {
      const user = c.var.context
      // The metrics cover all topics, so a logged-in user may see them only with Describe
      // permission on the cluster.
      const isAllowed = settings.login === undefined || (await permissionsOf(user)).canDescribe
      const history = user.state((isAllowed && fromMetrics) || fromProtocol)
      return c.json(await history.series(isAllowed ? events : []))
    })
}

const lastKnown = (): { view: View } => ({
  view: { limits: 'the cluster has not reported what this user may see' },
})

/** While the cluster does not respond, this is the last known view. */
async function viewOf({ cached, core, state }: UserContext): Promise<View> {
  const known = state(lastKnown)
  const load = (call: CallOptions) => readVisibility(core, call)
  const visibility = await cached('visibility', 5_000, load).catch(ignoreKafkaError)
  if (visibility !== undefined) known.view = { limits: limitedViewText(visibility) ?? null }
  return known.view
}
