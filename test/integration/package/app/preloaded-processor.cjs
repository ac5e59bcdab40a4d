// A sandboxed processor that adds a job. Its data are the options of a queue.

const { Queue } = require('bullmq')

module.exports = async ({ name, data }) => {
  await new Queue('results', data).add(name, {})
}
