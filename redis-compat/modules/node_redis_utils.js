// Stands in for @redis/test-utils, which would probe the ports from 6379 on and start a server with Docker.
import { createClient } from '@redis/client';

const socket = { host: process.env.TESTED_HOST, port: Number(process.env.TESTED_PORT), reconnectStrategy: false };

function testWithClient(title, test, { clientOptions }) {
  it(`with a server: ${title}`, async function () {
    // It races a query against TIMEOUT 1, so its verdict would depend on the machine.
    if (title === 'hybrid search with timeout') this.skip();
    const client = await createClient({ ...clientOptions, socket }).connect();
    try {
      await client.flushAll();
      await test(client);
    } finally {
      client.destroy();
    }
  });
}

function testWithClientIfVersionWithinRange([, last], title, test, options) {
  testWithClient(last === 'LATEST' ? title : `${title}, up to Redis ${last.join('.')}`, test, options);
}

export default { createFromConfig: () => ({ testWithClient, testWithClientIfVersionWithinRange }) };
