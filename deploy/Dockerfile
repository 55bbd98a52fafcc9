# The demo and the sheaf command. Build it in the root of the module: docker build -f deploy/Dockerfile -t sheaf-demo:1 .
FROM golang:1.27-trixie AS build
WORKDIR /src
COPY . .
RUN go build -tags cloud -ldflags=-s -o /out/ ./cmd/demo ./cmd/sheaf
RUN mkdir /state

FROM gcr.io/distroless/base-debian13:nonroot
COPY --from=build /out/ /usr/local/bin/
COPY --from=build --chown=nonroot /state /state
COPY deploy/node.toml /etc/sheaf/node.toml
ENV SHEAF_EPOCH=1s SHEAF_MUST_EXIST=false SHEAF_LISTEN=:7070 SHEAF_GOSSIP_LISTEN=:7946
ENV SHEAF_CA=/run/sheaf/ca.pem SHEAF_GOSSIP_KEY=/run/sheaf/gossip.key
ENTRYPOINT ["demo"]
CMD ["run", "--config", "/etc/sheaf/node.toml", "--http", ":8081", "--loop", "--sources", "3", "--rate", "3000"]
