# How fast is a chat with many users? Each keeps a WebSocket open, says something now and then, and
# waits until that comes back.
base_url: ${env.BASE_URL:-demo}

workflows:
  chat:
    executor: constant-vus
    vus: 50
    duration: ${env.DURATION:-10s}
    on_start:
      - websocket: /chat
    flow:
      - set: {id: "${uuid()}"}
      - name: say
        send: {json: {id: "${id}", text: hello}}
        # What others say in between is passed over.
        expect: {body: "${id}"}
        timeout: 5s
      - think: 200ms..800ms

thresholds:
  ws_req_duration{step:say}: ["p(95)<500"]
  ws_req_failed: ["rate==0"]
  ws_sessions_dropped: ["count==0"]
