// What may listen where a program expects its Celestia node, for test_celestia_connection.sh.
// usage: node node_front.mjs NODE_PORT KEY CERTIFICATE; prints the ports as one JSON object.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import net from 'node:net';
import tls from 'node:tls';

const [nodePort, key, cert] = process.argv.slice(2);

function join(client, port) {
    const server = net.connect(port, '127.0.0.1');
    client.pipe(server).pipe(client);
    client.on('error', () => server.destroy());
    server.on('error', () => client.destroy());
}

const servers = {
    // The node behind TLS.
    tls: tls.createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (client) => join(client, Number(nodePort))),
    // A proxy that tunnels to the node behind TLS, whatever host is asked for, and refuses everything else.
    proxy: http
        .createServer((_, response) => response.writeHead(403).end())
        .on('connect', (_, client) => {
            client.write('HTTP/1.1 200 Connection established\r\n\r\n');
            join(client, servers.tls.address().port);
        }),
    // A consensus node's two ports.
    consensus: http.createServer((_, response) =>
        response.end('{"jsonrpc":"2.0","id":1,"error":{"code":-32601,"message":"Method not found"}}')),
    grpc: http2.createServer(),
};

const ports = {};
for (const [name, server] of Object.entries(servers)) {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    ports[name] = server.address().port;
}
console.log(JSON.stringify(ports));
