// Next.js runs this once, when its server starts.

export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME !== 'nodejs') return
  const { defaultBroker } = await import('klamm')
  const allowDevelopmentDirectory = process.env.NODE_ENV === 'development'
  const broker = await defaultBroker({ allowDevelopmentDirectory })
  broker.closeOnSignal({ server: 'all' })
}
