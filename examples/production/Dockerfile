FROM node:24-slim
WORKDIR /app
# The lockfile installs the cluster packages from local tarballs.
COPY package.json package-lock.json ./
COPY tarballs tarballs
RUN npm ci --ignore-scripts
COPY tsconfig.json ./
COPY src src
RUN npm run build && npm prune --omit=dev --ignore-scripts
RUN install -d -m 700 -o node /data
VOLUME /data
USER node
ENV HTTP_HOST=::
ENV DATA_DIR=/data
# Run Node.js directly as PID 1, because npm and shells forward signals late or not at all.
CMD ["node", "--no-memory-reducer", "dist/main.js"]
