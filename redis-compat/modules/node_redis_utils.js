// Stands in for @redis/test-utils, which would probe the ports from 6379 on and start a server with Docker.
import { createClient } from '@redis/client';

const socket = { host: process.env.TESTED_HOST, port: Number(process.env.TESTED_PORT), reconnectStrategy: false };

function testWithClient(title, test, { clientOptions }) {
  it(`with a server: ${title}`, async () => {
    const client = await createClient({ ...clientOptions, socket }).connect();
    try {
      await client.flushAll();
      await test(client);
    } finally {
      client.destroy();
    }
  });
}

export default { createFromConfig: () => ({ testWithClient }) };
