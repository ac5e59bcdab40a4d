// The typed values whose methods get wrappers too. An exported generic type alone does not show
// what the compiler infers for an application's schemas. A release may lack any of them.

const jobs = `jobs: { ${[
  'welcome: { data: typed<{ to: string }>(), result: typed<number>() }',
  'receipt: { data: typed<{ id: number }>(), signals: { paid: typed<number>() } }',
  'sweep: {}',
].join(', ')} }`
const job = 'jobs: { only: { data: typed<{ to: string }>() } }'

/** Expressions by entry point and name. Each may use the entry's exports and the names above it. */
export const subjects: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'klamm/queue': {
    mail: `defineQueue('mail', { ${jobs} })`,
    single: `defineQueue('single', { ${job}, state: typed<number>(), output: typed<string>() })`,
    exact: `defineQueue('exact', { ${jobs}, replay: 'exact' })`,
    receipt: 'mail.jobs.receipt',
    mailLetters: 'mail.deadLetters',
    mailContext: '{} as Parameters<HandlerOf<typeof receipt>>[1]',
    mailStep: 'mailContext.step',
    exactStep: "{} as Parameters<HandlerOf<typeof exact.jobs.receipt>>[1]['step']",
    orders: "defineTopic('orders', { events: { placed: typed<Date>(), paid: typed<number>() } })",
    eventStep: "{} as Parameters<EventHandlerOf<typeof orders>>[1]['step']",
    eventLetters: "orders.subscription('billing').deadLetters",
  },
  klamm: {
    plainQueue: '{} as Queue<{ to: string }, number>',
    typedProducer: '({} as Kafka).producer({ value: json<{ to: string }>() })',
    typedConsumer: '{} as Consumer<string, { to: string }>',
  },
}
