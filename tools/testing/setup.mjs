// Runs before each test file. Test files share their process, and some remove a folder that contains a socket.
// While the last result of `stat` describes a socket, Node.js doesn't resolve symbolic links in `realpathSync`, so
// the next test file would load second copies of linked packages. Another call of `stat` ends that.
import { statSync } from 'node:fs';

statSync('.');
