// Stands in for the packages `testcontainers` and `redis`: every container and every client leads to the tested server.
import redis from 'redis/dist/index.js';

export * from 'redis/dist/index.js';

const url = new URL(process.env.REDIS_URL);

export const createClient = (options) => redis.createClient({ ...options, url: url.href });
export const Wait = { forLogMessage() {} };

export class GenericContainer {
  withExposedPorts = () => this;
  withWaitStrategy = () => this;
  withStartupTimeout = () => this;
  getHost = () => url.hostname;
  getMappedPort = () => Number(url.port);

  async start() {
    const client = await createClient().connect();
    await client.flushAll();
    await client.quit();
    return this;
  }

  async stop() {}
}
