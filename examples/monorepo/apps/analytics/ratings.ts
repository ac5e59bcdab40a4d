// Records each review's stars. A real service would write them to its database.

import { reviews } from '@shop/jobs'

export async function startRatings(record: (line: string) => void): Promise<void> {
  await reviews.subscribe(
    'ratings',
    { posted: ({ data }) => record(`${data.product} got ${data.stars} stars`) },
    // A service that is added later still gets the reviews of the last 30 days.
    { from: 'start' },
  )
}
