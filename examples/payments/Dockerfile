# Build it in a copy of the example, in which `npm install ./herald.tgz` has written the lock file.
ARG NODE_IMAGE=node:26-bookworm-slim
FROM ${NODE_IMAGE}
WORKDIR /app
# Each file is named, so that the folder `keys` stays out of the image.
COPY package.json package-lock.json herald.tgz ./
RUN npm ci --omit=dev --ignore-scripts
COPY src src
USER 1000:1000
ENTRYPOINT ["node_modules/.bin/herald-init", "node", "src/main.ts"]
