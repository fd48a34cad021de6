openapi: 3.1.0
info:
  title: Conclave approvals over HTTP
  version: "1"
  license: { name: Apache-2.0, identifier: Apache-2.0 }
  description: |
    The calls that `routeApprovals` serves for one agent. The secret decides which agent; a call cannot name one.
    A caller reaches only the requests that came over HTTP, and none of the agent's own code.
    The operator's secret finds and lists all of them, and can neither ask nor withdraw.

    **Believe only the receipt.** Check it as `receipt-format.md` says, and compare its request with your own call.

    Every call is safe to repeat. Repeat it after a lost connection, and after an error that is `retryable`.
    An unknown field or parameter is refused. An optional field that is `null` counts as absent. Times are milliseconds since the epoch.
servers:
  - url: http://127.0.0.1:8787
security:
  - secret: []

paths:
  /conclave/approvals:
    post:
      operationId: requestApproval
      summary: Asks for an approval, or resumes the one that has this key
      description: |
        JSON has at most 131,072 bytes of UTF-8. It is refused if it would change before it is signed: if a key occurs twice or is
        `__proto__`, or a number has more digits than a double keeps.
      parameters:
        - $ref: "#/components/parameters/wait"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Request" }
          multipart/form-data:
            schema:
              type: object
              description: At most 9 MiB. Every part needs a `filename`, so that it arrives as bytes. That name and the part's type are ignored.
              required: [request]
              additionalProperties: false
              properties:
                request: { $ref: "#/components/schemas/Request" }
                file:
                  type: array
                  description: One part for each entry of the request's `files`, in the same order. Each has at most 8 MiB.
                  items: { contentMediaType: application/octet-stream }
      responses:
        "200": { $ref: "#/components/responses/Approval" }
        default: { $ref: "#/components/responses/Error" }
    get:
      operationId: listApprovals
      summary: Lists the caller's approvals, oldest first
      parameters:
        - { name: status, in: query, schema: { $ref: "#/components/schemas/Status" } }
        - { name: to, in: query, description: Only those with this addressee., schema: { $ref: "#/components/schemas/Party" } }
        - { name: since, in: query, description: Asked at or after this time., schema: { $ref: "#/components/schemas/Time" } }
        - { name: until, in: query, description: Asked before this time., schema: { $ref: "#/components/schemas/Time" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 100, default: 100 } }
        - { name: after, in: query, description: The `next` of the previous page., schema: { type: string } }
      responses:
        "200":
          description: |
            One page. It may be short or empty; only a `next` of `null` ends the list. A page ends early once it has 131,072 characters,
            and an agent reads 8 pages at a time. Nothing in it is signed.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Page" }
        default: { $ref: "#/components/responses/Error" }

  /conclave/approvals/find:
    get:
      operationId: findApproval
      summary: Returns the approval that has a key
      parameters:
        - { name: key, in: query, required: true, schema: { $ref: "#/components/schemas/Key" } }
        - $ref: "#/components/parameters/wait"
      responses:
        "200": { $ref: "#/components/responses/Approval" }
        default: { $ref: "#/components/responses/Error" }

  /conclave/approvals/withdraw:
    post:
      operationId: withdrawApproval
      summary: Ends an open request. An outcome that was stored first stands
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [key]
              additionalProperties: false
              properties:
                key: { $ref: "#/components/schemas/Key" }
                note: { type: [string, "null"], maxLength: 4000, description: Tells the addressees why. The receipt has it too. }
      responses:
        "200": { $ref: "#/components/responses/Approval" }
        default: { $ref: "#/components/responses/Error" }

webhooks:
  ended:
    post:
      operationId: approvalEnded
      summary: Tells your program to ask again, because a request with a `state` has ended
      description: |
        It goes to the address in the Worker's configuration, signed as in Standard Webhooks (`v1`, HMAC-SHA256, a secret of the form
        `whsec_BASE64`). It has no outcome, so a forged one approves nothing.

        It comes at least once if a call with `state` was answered with `open`, and may come otherwise. Without a 2xx within 10 seconds it
        is tried 20 times, over about a week. Redirects are not followed.
      security: []
      parameters:
        - { name: webhook-id, in: header, required: true, description: The approval's `id`., schema: { type: string } }
        - { name: webhook-timestamp, in: header, required: true, description: Seconds since the epoch., schema: { type: string } }
        - { name: webhook-signature, in: header, required: true, schema: { type: string } }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [key, state]
              additionalProperties: false
              properties:
                key: { $ref: "#/components/schemas/Key" }
                state: { type: string }
      responses:
        2XX: { description: The callback is not sent again. }

components:
  securitySchemes:
    secret:
      type: http
      scheme: bearer
      description: Cookies are ignored. A request with an `Origin`, or with a user's login, is refused.

  parameters:
    wait:
      name: wait
      in: query
      description: Holds the answer for up to this many seconds while the request is open. An agent holds 256 calls at most.
      schema: { type: integer, minimum: 0, maximum: 50, default: 0 }

  responses:
    Approval:
      description: The approval as it stands.
      content:
        application/json:
          schema: { $ref: "#/components/schemas/Approval" }
    Error:
      description: |
        | Status | `code` |
        |---|---|
        | 400 | `invalid-options`, `invalid-address`, `content-invalid`, `unknown-agent`, `blocked` |
        | 401 | `unauthenticated`: the secret is wrong or missing |
        | 403 | `permission-denied`: a browser or a user has called, or the operator has asked or withdrawn |
        | 404 | `not-found`: the caller has no approval with this key |
        | 405 | `unimplemented` |
        | 409 | `idempotency-conflict`: the key was used for another request, or by the agent's own code |
        | 413 | `too-large` |
        | 429 | `resource-exhausted`, which is retryable |
        | 503 | any other retryable code |
        | 500 | any other code: the Worker's owner must act |
      content:
        application/json:
          schema:
            type: object
            required: [code, message, retryable]
            additionalProperties: false
            properties:
              code: { type: string, description: One of the codes in `errors.md`. }
              message: { type: string }
              retryable: { type: boolean }

  schemas:
    Key:
      type: string
      minLength: 1
      maxLength: 128
      description: Names the approval for ever. Use your own id of the order or the refund, never a model's id of a tool call.
    Party: { type: string, pattern: "^(user|agent):" }
    Time: { type: integer, minimum: 0 }
    Status:
      description: A request is `lost` if a former agent has left it open. It has no receipt, and repeating it asks again.
      enum: [open, approved, edited, rejected, withdrawn, expired, lost]
    Id: { type: string, pattern: "^[A-Za-z0-9_-]{43}$", description: The hash of the signed request. }

    Request:
      type: object
      description: The receipt has `to` as a sorted list without repeats, and `null` for an absent `input` and an absent or empty `editable`.
      required: [to, key, text]
      additionalProperties: false
      properties:
        to:
          oneOf:
            - $ref: "#/components/schemas/Party"
            - { type: array, minItems: 1, maxItems: 32, items: { $ref: "#/components/schemas/Party" } }
        key: { $ref: "#/components/schemas/Key" }
        text: { type: string, minLength: 1, description: What the person is asked. }
        input: { description: "The JSON data that is approved. With the text, it may have about 30 KB." }
        need: { type: [integer, "null"], minimum: 1, maximum: 6, default: 1, description: How many addressees must approve. }
        editable:
          type: [object, "null"]
          description: The keys of `input` that the approver may change, each with a JSON Schema.
          additionalProperties: { type: object }
        expiresAt:
          type: [integer, "null"]
          description: The deadline. The default is in seven days. Only the first call with a key sets it, so do not compare it.
        causedBy:
          description: The user or agent whose limits the request counts against, such as the customer who wants a refund. It is not signed.
          oneOf: [{ $ref: "#/components/schemas/Party" }, { type: "null" }]
        files:
          type: [array, "null"]
          description: The name and the type of each `file` part. They are signed as they are.
          items:
            type: object
            required: [name, type]
            additionalProperties: false
            properties:
              name: { type: string, minLength: 1, maxLength: 255 }
              type: { type: string, description: "A media type in lower case and without parameters, such as `application/pdf`." }
        state:
          type: [string, "null"]
          maxLength: 1024
          description: Asks for the callback, which returns this text. It is not signed. A later `state` for the same key replaces it.

    Approval:
      description: An approval that has ended has a `receipt`. Nothing else in it is signed.
      type: object
      allOf: [{ $ref: "#/components/schemas/ListedApproval" }]
      unevaluatedProperties: false
      properties:
        receipt:
          type: string
          description: The text of the receipt's file. Each answer dates it anew, so its bytes may differ.
      oneOf:
        - { required: [receipt] }
        - { properties: { status: { const: open } } }

    ListedApproval:
      type: object
      required: [id, key, status, to, need, text, input, askedAt, expiresAt, addressees, decisions]
      properties:
        id: { $ref: "#/components/schemas/Id" }
        key: { $ref: "#/components/schemas/Key" }
        status: { $ref: "#/components/schemas/Status" }
        to: { type: array, items: { $ref: "#/components/schemas/Party" } }
        need: { type: integer }
        text: { type: string }
        input: { description: "The input as it was asked, without any edit, or `null`." }
        askedAt: { $ref: "#/components/schemas/Time" }
        expiresAt: { $ref: "#/components/schemas/Time" }
        addressees:
          type: array
          description: How far the request has come for each addressee, in the order of `to`.
          items: { $ref: "#/components/schemas/AddresseeState" }
        decisions:
          type: array
          description: While it is open, the decisions so far, which may turn out not to count. Then those that counted.
          items: { $ref: "#/components/schemas/Decision" }

    AddresseeState:
      type: object
      description: "`find-a-request.md` explains each state and reason. None says that a person has read the request."
      required: [address, state]
      additionalProperties: false
      properties:
        address: { $ref: "#/components/schemas/Party" }
        state: { enum: [no-device, waiting, not-sent, sent, stored, decided, unknown] }
        reason:
          description: Only with the state `waiting`.
          enum: [pending, away, unaccepted, suspended, blocked, unreadable, budget, refused, network]

    Decision:
      type: object
      required: [by, verdict, edit, note, at]
      additionalProperties: false
      properties:
        by: { $ref: "#/components/schemas/Party" }
        verdict: { enum: [approve, reject] }
        edit: { type: [object, "null"], description: "The keys of `input` that it changes, with their new values." }
        note: { type: [string, "null"] }
        at: { $ref: "#/components/schemas/Time" }

    Page:
      type: object
      required: [approvals, next]
      additionalProperties: false
      properties:
        next: { type: [string, "null"] }
        approvals:
          type: array
          items:
            type: object
            allOf: [{ $ref: "#/components/schemas/ListedApproval" }]
            unevaluatedProperties: false
