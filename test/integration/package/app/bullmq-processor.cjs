// A sandboxed processor: it runs in a child process, and reaches the queue through its worker.

module.exports = async job => {
  await job.log(`${process.pid}`)
  const numbers = [...job.data, ...Object.values(await job.getChildrenValues())]
  return numbers.reduce((sum, each) => sum + each, 0)
}
