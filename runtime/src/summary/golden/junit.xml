<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="checkout" tests="8" failures="2" errors="1" time="30.000">
  <testsuite name="checkout" tests="8" failures="2" errors="1" time="30.000" skipped="2" timestamp="2025-12-31T23:59:59">
    <testcase classname="checkout" name="the job completes, and no load is lost"><error message="DEGRADED: load is missing or was not issued; 12 requests failed, 8 iterations dropped; SATURATED: the load generator was at its limit for 5 % of the time: what was measured then tells of it, not of the target; use more cores or workers; browse skipped: login did not complete">DEGRADED: load is missing or was not issued; 12 requests failed, 8 iterations dropped; SATURATED: the load generator was at its limit for 5 % of the time: what was measured then tells of it, not of the target; use more cores or workers; browse skipped: login did not complete</error></testcase>
    <testcase classname="checkout" name="nothing fails, and no iteration is dropped"><skipped message="12 requests failed, 8 iterations dropped">12 requests failed, 8 iterations dropped</skipped></testcase>
    <testcase classname="checkout" name="http_req_duration p(95)&lt;200"/>
    <testcase classname="checkout" name="http_req_duration p(99) &lt; 10"><failure message="p(99)=12.34ms, 2.34ms above the limit; worst at `login/cart`">p(99)=12.34ms, 2.34ms above the limit; worst at `login/cart`</failure></testcase>
    <testcase classname="checkout" name="http_req_failed rate&lt;0.01"/>
    <testcase classname="checkout" name="http_req_duration{step:items} avg&lt;5"><failure message="no samples">no samples</failure></testcase>
    <testcase classname="checkout" name="http_reqs count&gt;=500"/>
    <testcase classname="checkout" name="http_reqs{workflow:browse} count&gt;=500"><skipped message="not run">not run</skipped></testcase>
    <system-out>
  ✗ DEGRADED: load is missing or was not issued; 12 requests failed, 8
    iterations dropped
    checkout (j17) on https://shop.example, 30s, 3 workers (1 lost), coverage:
      95.00%
    SATURATED: the load generator was at its limit for 5 % of the time: what was
      measured then tells of it, not of the target; use more cores or workers
    browse skipped: login did not complete

  ✗ http_req_duration p(99) &lt; 10: p(99)=12.34ms
      2.34ms above the limit; worst at `login/cart`
  ✗ http_req_duration{step:items} avg&lt;5: no samples
  - http_reqs{workflow:browse} count&gt;=500: not run
  ✓ http_req_duration p(95)&lt;200: p(95)=350µs
  ✓ http_req_failed rate&lt;0.01: rate=0.01%
  ✓ http_reqs count&gt;=500: count=119990

  http_reqs          119990  3999.7/s  (and 2 open at the end)
  http_req_failed    0.01%  [200] 119978
  http_req_duration  med=350µs  p(95)=350µs  p(99)=350µs  max=12.34ms
  checks             99.99% 119978 out of 119990
  iterations         59990  (and 2 cut off)
  data               246 MB received, 14.4 MB sent

  step                               requests  failed      med    p(95)    p(99)
  login/&lt;a href=&quot;x&quot;&gt;|`&amp;                  60000   0.02%    350µs    350µs
    350µs
  login/cart                            59990   0.00%    350µs    350µs    350µs

  ✗ 12 × timeout in login: login: no response came within the step's `timeout`
  ! unreported: login shard 1 on worker n12 from 11.5s until 14s: at most 40
    iterations may have been issued and are not in the totals
  ! unserved: login shard 1 on worker n12 from 11.5s until 14s: 8 iterations
    were not issued and are in dropped_iterations
</system-out>
  </testsuite>
</testsuites>
