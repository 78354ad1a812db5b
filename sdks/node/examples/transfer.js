// Uploads a file and downloads it again.  Usage: node transfer.js FILE COPY
import {connect} from 'dsdn';

const net = await connect();
try {
  const file = await net.uploadFile(process.argv[2], {copies: 1});
  await net.downloadFile(file.id, process.argv[3]);
} finally {
  await net.close();
}
