# How do I send every row of a file once? `unique` gives no row to two iterations, on however many
# workers. The summary says which were used; `skip` goes on behind them next time.
base_url: ${env.BASE_URL:-demo}

data:
  wishes: {csv: users.csv, order: unique}

workflows:
  replay:
    executor: shared-iterations
    vus: 2
    iterations: 8
    flow:
      - name: item
        get: /items/${wishes.item}
        check: {is the one: json("$.id") == wishes.item}

thresholds:
  checks: ["rate==1"]
