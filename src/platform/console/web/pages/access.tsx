// ACLs, roles, users and quotas, and the question whether a user may do something.
import { useState } from "preact/hooks";
import { call, change, pathOf, usePoll, withQuery } from "../lib/api";
import { byteRateProblem, command, named, option, plainNumber, plainSetting, plural, setting } from "../lib/format";
import { here, param } from "../lib/location";
import type { Listed } from "../lib/shapes";
import { Action, Check, type Close, Field, Form, useFields } from "../parts/form";
import { Failure, Nothing, Notice, Page, Search, State, Tabs } from "../parts/layout";
import { type Column, Listing, Table, useListing, phone } from "../parts/table";

type Acl = Record<"principal" | "permission" | "operation" | "type" | "pattern" | "resource" | "host", string>;

const operations: Record<string, string[]> = {
  TOPIC: ["READ", "WRITE", "DESCRIBE", "CREATE", "DELETE", "ALTER", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"],
  GROUP: ["READ", "DESCRIBE", "DELETE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"],
  TRANSACTIONAL_ID: ["WRITE", "DESCRIBE"],
  CLUSTER: ["DESCRIBE", "ALTER", "CREATE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CLUSTER_ACTION"],
};
const word = (name: string) => name.toLowerCase().replaceAll("_", " ");
// A principal of another type stays as it is, so that the server rejects it.
const principalOf = (user: string) => (/^(user|group|role):/i.test(user) ? user : `User:${user}`);

/** Users with a certificate or a token are in no list, so a name without a password is only worth a question. */
function useUnknownUser(user: string) {
  const name = principalOf(user).replace(/^User:/, "");
  const isNamed = !!user && name !== "*" && !user.startsWith("Role:");
  const { data, error } = usePoll<boolean>(isNamed && withQuery("users", { knows: name }), Infinity);
  return {
    pending: isNamed && data === undefined && !error,
    confirm: data === false ? name : undefined,
    notice: data === false && (
      <Notice tone="warn">
        No user “{name}” has a password. Confirm the name if it comes from a certificate, a token or Kerberos.
      </Notice>
    ),
  };
}

const choices = (names: string[]) => Object.fromEntries(names.map((name) => [name, word(name)]));

const principalWords = (principal: string) =>
  principal.startsWith("Role:") ? ["--role", principal.slice(5)] : ["--user", principal.replace(/^User:/, "")];
const isAssignment = (acl: Acl) => acl.type === "USER" && acl.resource.startsWith("Role:");
const memberCommand = (verb: string, role: string, isGroup: boolean, member: string) =>
  command("role", verb, isGroup ? "--oidc-group" : "--user", member, named(role));

function aclCommand(verb: string, acl: Acl) {
  if (isAssignment(acl))
    return memberCommand("unassign", acl.resource.slice(5), acl.principal.startsWith("Group:"), acl.principal);
  const flag = { DELEGATION_TOKEN: "--token", USER: "--token-owner" }[acl.type] ?? `--${word(acl.type).replace(" ", "-")}`;
  const resource = acl.type === "CLUSTER" ? flag : [flag, acl.resource];
  if (verb === "list") return command("acl", verb, resource);
  return command(
    "acl",
    verb,
    principalWords(acl.principal),
    acl.host !== "*" && ["--host", acl.host],
    resource,
    acl.pattern === "PREFIXED" && "--prefix",
    "--operation",
    word(acl.operation).replace(" ", "-"),
    acl.permission === "DENY" && "--deny",
    verb === "remove" && "--yes",
  );
}

const resourceOf = (a: Acl) =>
  isAssignment(a)
    ? `has the role ${a.resource.slice(5)}`
    : `${word(a.type)} ${a.resource}${a.pattern === "PREFIXED" ? " (prefix)" : ""}`;
const sentenceOf = (a: Acl) =>
  isAssignment(a)
    ? `${a.principal} ${resourceOf(a)}`
    : `${a.principal} ${a.permission === "DENY" ? "may not" : "may"} ${word(a.operation)} ${resourceOf(a)}` +
      (a.host === "*" ? "" : ` from ${a.host}`);

const aclColumns: Column<Acl>[] = phone.matches
  ? [{ title: "Entry", cell: (a) => <span class="two-lines">{sentenceOf(a)}</span> }]
  : [
      { title: "Principal", cell: (a) => a.principal },
      { title: "Effect", width: 80, cell: (a) => <State is={a.permission} /> },
      { title: "Operation", width: 130, cell: (a) => word(a.operation) },
      { title: "Resource", cell: resourceOf },
      { title: "Host", width: 110, cell: (a) => a.host },
    ];

/** The entries of `millrace acl add --producer` and `--consumer`, as [type, operation]. */
const presets: Record<string, string[][]> = {
  producer: [
    ["TOPIC", "WRITE"],
    ["TOPIC", "CREATE"],
    ["TRANSACTIONAL_ID", "WRITE"],
  ],
  consumer: [
    ["TOPIC", "READ"],
    ["GROUP", "READ"],
  ],
};

/** With `role`, which is empty for a new one, the rights go to a role. */
function Preset({ topic = "", role, close }: Close & { topic?: string; role?: string }) {
  const [form, bind] = useFields({
    user: role ?? "",
    role: "consumer",
    TOPIC: topic,
    GROUP: "",
    TRANSACTIONAL_ID: "",
    pattern: "LITERAL",
  });
  const name = role === undefined ? form.user : `Role:${form.user}`;
  const acls = presets[form.role]
    .map(([type, operation]) => ({ type, operation, resource: form[type as "TOPIC"] }))
    .filter((acl) => acl.resource)
    .map((acl) => ({ ...acl, principal: principalOf(name), permission: "ALLOW", pattern: form.pattern, host: "*" }));
  const isConsumer = form.role === "consumer";
  const user = useUnknownUser(name);
  return (
    <Form
      title={role === undefined ? "Give a client its rights" : "Give a role its rights"}
      verb="Add"
      wide
      close={close}
      disabled={user.pending}
      confirm={user.confirm}
      submit={() => change("POST", "acls", { acls })}
      command={command(
        "acl",
        "add",
        [...principalWords(principalOf(name || "NAME")), `--${form.role}`, "--topic", form.TOPIC || "TOPIC"],
        isConsumer ? option("--group", form.GROUP) : option("--transactional-id", form.TRANSACTIONAL_ID),
        form.pattern === "PREFIXED" && "--prefix",
      )}
    >
      <div class="pair">
        <Field label={role === undefined ? "User" : "Role"} required {...bind("user")} />
        <Field label="Acts as" options={{ consumer: "Consumer", producer: "Producer" }} {...bind("role")} />
      </div>
      <div class="pair">
        <Field label="Topic" required {...bind("TOPIC")} />
        {isConsumer ? (
          <Field label="Group" required {...bind("GROUP")} />
        ) : (
          <Field label="Transactional id" placeholder="none" {...bind("TRANSACTIONAL_ID")} />
        )}
      </div>
      <Field label="The names are" options={{ LITERAL: "exact, or *", PREFIXED: "prefixes" }} {...bind("pattern")} />
      <Table label="New entries" rows={acls} columns={aclColumns} />
      {user.notice}
    </Form>
  );
}

/** Adds an entry, or asks about one operation. */
function AclForm({ topic = "", asking, close }: Close & { topic?: string; asking?: boolean }) {
  const [form, bind] = useFields({
    user: "",
    permission: "ALLOW",
    operation: "READ",
    type: "TOPIC",
    pattern: "LITERAL",
    resource: topic,
    host: "*",
    groups: "",
  });
  const [verdict, setVerdict] = useState<{ allowed: boolean; why: string; certain: boolean; entries: Acl[]; form: unknown }>();
  const offered = [...operations[form.type], ...(asking ? [] : ["ALL"])];
  const operation = offered.includes(form.operation) ? form.operation : offered[0];
  const acl = {
    ...form,
    operation,
    principal: principalOf(form.user),
    ...(form.type === "CLUSTER" ? { resource: "kafka-cluster", pattern: "LITERAL" } : {}),
  };
  const user = useUnknownUser(asking ? "" : form.user);
  const ask = async () => (setVerdict({ ...(await call<any>("POST", "acls/check", { body: acl })), form }), "stay");
  return (
    <Form
      title={asking ? "May this user do that?" : "Add an ACL"}
      verb={asking ? "Check" : "Add"}
      wide
      close={close}
      disabled={user.pending}
      confirm={user.confirm}
      submit={asking ? ask : () => change("POST", "acls", { acls: [acl] })}
      command={aclCommand(asking ? "list" : "add", acl)}
    >
      <div class="pair">
        <Field label="User" hint="Or a role, as Role:NAME." required {...bind("user")} />
        <Field
          label="From the address"
          hint={form.host !== "*" && "Through the console and the other services, the address of the caller counts."}
          {...bind("host")}
        />
      </div>
      <div class="pair">
        <Field label="Kind of resource" options={choices(Object.keys(operations))} {...bind("type")} />
        {form.type !== "CLUSTER" && <Field label="Name" required {...bind("resource")} />}
      </div>
      <Field label="Operation" options={choices(offered)} {...bind("operation")} value={operation} />
      {asking && <Field label="Groups in the user's token" placeholder="none" hint="Separated by commas." {...bind("groups")} />}
      {!asking && (
        <div class="pair">
          <Field label="Effect" options={choices(["ALLOW", "DENY"])} {...bind("permission")} />
          <Field label="The name is" options={{ LITERAL: "exact, or *", PREFIXED: "a prefix" }} {...bind("pattern")} />
        </div>
      )}
      {user.notice}
      {verdict?.form === form && (
        <>
          <Notice>
            <b>{verdict.allowed ? "Yes." : "No."}</b> {verdict.why}{" "}
            {!verdict.certain && "The brokers' super users could not be read; they may do everything."}
          </Notice>
          {verdict.entries.length > 0 && <Table label="Deciding entries" rows={verdict.entries} columns={aclColumns} />}
        </>
      )}
    </Form>
  );
}

/** All entries, or those that apply to a topic. */
export function Acls({ topic }: { topic?: string }) {
  const list = useListing<Listed<Acl> & { disabled?: string }>("acls", { topic, principal: param("principal") });
  const remove = (acl: Acl) => (
    <Action
      key={aclCommand("remove", acl)}
      label="Remove"
      kind="plain"
      form={(close) => (
        <Form
          title="Remove the ACL"
          verb="Remove"
          confirm={acl.principal}
          close={close}
          command={aclCommand("remove", acl)}
          submit={() => change("POST", "acls/delete", acl)}
        />
      )}
    />
  );
  return (
    <>
      <div class="bar">
        <Search label="Search ACLs" />
        {param("principal") && (
          <span>
            Only those of {param("principal")}. <a href={here({ principal: "" })}>Show all</a>
          </span>
        )}
        {!list.data?.disabled && (
          <span class="actions">
            <Action label="May this user do that?" harmless form={(close) => <AclForm topic={topic} asking close={close} />} />
            <Action label="Add an ACL" form={(close) => <AclForm topic={topic} close={close} />} />
            <Action label="Add a producer or consumer" kind="primary" form={(close) => <Preset topic={topic} close={close} />} />
          </span>
        )}
      </div>
      <Listing
        label="ACLs"
        of={list}
        empty={list.data?.disabled ?? <Nothing of="ACLs" />}
        columns={[...aclColumns, { title: "Change", width: 96, cell: remove }]}
      />
    </>
  );
}

interface Role {
  name: string;
  users: string[];
  groups: string[];
  acls: number;
}

const membersOf = (role: Role) => [...role.users, ...role.groups.map((group) => `group ${group}`)].join(", ");

function Members({ role, close }: Close & { role: Role }) {
  const [form, bind] = useFields({ action: "assign", kind: "user", member: "" });
  const user = useUnknownUser(form.action === "assign" && form.kind === "user" ? form.member : "");
  return (
    <Form
      title={`Members of ${role.name}`}
      verb="Change"
      close={close}
      disabled={user.pending}
      confirm={user.confirm}
      submit={() => change("POST", pathOf("roles", role.name, "/members"), form)}
      command={memberCommand(form.action, role.name, form.kind === "group", form.member || "NAME")}
    >
      <p>{membersOf(role) || "The role has no members."}</p>
      <div class="pair">
        <Field label="Action" options={{ assign: "Give the role to", unassign: "Take the role from" }} {...bind("action")} />
        <Field label="Kind" options={{ user: "a user", group: "an OIDC group" }} {...bind("kind")} />
      </div>
      <Field label="Name" required {...bind("member")} />
      {user.notice}
    </Form>
  );
}

function Roles() {
  const list = useListing<Listed<Role> & { disabled?: string }>("roles");
  const changes = (role: Role) => (
    <span key={role.name}>
      <Action label="Members" kind="plain" form={(close) => <Members role={role} close={close} />} />
      <Action label="Grant" kind="plain" form={(close) => <Preset role={role.name} close={close} />} />
      <Action
        label="Delete"
        kind="plain"
        form={(close) => (
          <Form
            title="Delete the role"
            verb="Delete"
            confirm={role.name}
            close={close}
            command={command("role", "delete", named(role.name), "--yes")}
            submit={() => change("DELETE", pathOf("roles", role.name))}
          >
            <p>What its ACLs allow or deny no longer applies to its members.</p>
          </Form>
        )}
      />
    </span>
  );
  return (
    <>
      <div class="bar">
        <Search label="Search roles" />
        {!list.data?.disabled && (
          <span class="actions">
            <Action label="Create a role" form={(close) => <Preset role="" close={close} />} />
          </span>
        )}
      </div>
      <Listing
        label="Roles"
        of={list}
        empty={list.data?.disabled ?? <Nothing of="roles" />}
        columns={[
          { title: "Name", sort: "name", cell: (r) => r.name },
          { title: "Members", cell: membersOf },
          {
            title: "Rights",
            width: 100,
            cell: (r) => <a href={here({ tab: "acls", principal: `Role:${r.name}`, q: "", row: "" })}>{plural(r.acls, "ACL")}</a>,
          },
          { title: "Change", width: 220, cell: changes },
        ]}
      />
    </>
  );
}

function RetirePassword({ name, close }: Close & { name: string }) {
  const [force, setForce] = useState(false);
  return (
    <Form
      title={`Retire the old password of ${name}`}
      verb="Retire"
      close={close}
      submit={() => change("POST", pathOf("users", name, "/retire"), { force })}
      command={command("user", "retire-password", force && "--force", named(name))}
    >
      <Check checked={force} set={setForce}>
        Also if connections still use it
      </Check>
    </Form>
  );
}

function Password({ name, close }: Close & { name?: string }) {
  const [form, bind] = useFields({ name: name ?? "", password: "" });
  const [keepsOld, setKeepsOld] = useState(false);
  return (
    <Form
      title={name ? `A new password for ${name}` : "Create a user"}
      verb={name ? "Set" : "Create"}
      close={close}
      submit={() => change(name ? "PUT" : "POST", pathOf("users", form.name), { password: form.password, keep_old: keepsOld })}
      command={command(
        "user",
        name ? "password" : "create",
        form.name || "NAME",
        keepsOld && "--keep-old",
        "--password-file",
        "-",
      )}
    >
      {!name && <Field label="Name" required {...bind("name")} />}
      <Field label="Password" type="password" required {...bind("password")} />
      {name && (
        <Check checked={keepsOld} set={setKeepsOld}>
          Keep the present one until it is retired
        </Check>
      )}
    </Form>
  );
}

function Users() {
  const list = useListing<Listed<{ name: string; mechanisms: string[]; old_password?: boolean }>>("users");
  const changes = ({ name, old_password }: { name: string; old_password?: boolean }) => (
    <span key={name}>
      {old_password && (
        <Action label="Retire old password" kind="plain" form={(close) => <RetirePassword name={name} close={close} />} />
      )}
      <Action label="Password" kind="plain" form={(close) => <Password name={name} close={close} />} />
      <Action
        label="Delete"
        kind="plain"
        form={(close) => (
          <Form
            title="Delete the user"
            verb="Delete"
            confirm={name}
            close={close}
            command={command("user", "delete", named(name), "--yes")}
            submit={() => change("DELETE", pathOf("users", name))}
          >
            <p>The user's ACLs, roles and quotas remain.</p>
          </Form>
        )}
      />
    </span>
  );
  return (
    <>
      <div class="bar">
        <Search label="Search users" />
        <span class="actions">
          <Action label="Create a user" form={(close) => <Password close={close} />} />
        </span>
      </div>
      <Listing
        label="Users"
        of={list}
        empty={<Nothing of="users with a password" />}
        columns={[
          { title: "Name", sort: "name", cell: (u) => u.name },
          { title: "Mechanisms", cell: (u) => u.mechanisms.join(", ") },
          {
            title: "Rights",
            width: 80,
            cell: (u) => <a href={here({ tab: "acls", principal: `User:${u.name}`, q: "", row: "" })}>ACLs</a>,
          },
          { title: "Change", width: list.data?.rows.some((u) => u.old_password) ? 310 : 160, cell: changes },
        ]}
      />
    </>
  );
}

type Quota = { entity: Record<string, string | null>; key: string; value: number };
const entityWords = (entity: Quota["entity"]) =>
  Object.entries(entity).flatMap(([type, name]) => (name === null ? `--${type}-default` : [`--${type}`, name]));

function SetQuota({ close }: Close) {
  const [form, bind] = useFields({ type: "user", name: "", key: "producer_byte_rate", value: "" });
  const keys =
    form.type === "ip"
      ? ["connection_creation_rate"]
      : ["producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"];
  const key = keys.includes(form.key) ? form.key : keys[0];
  const [entity, value] = [{ [form.type]: form.name || null }, plainNumber(plainSetting(key, form.value))];
  const problem = key.includes("byte")
    ? byteRateProblem(form.value)
    : form.value && !(+value > 0)
      ? "Type a positive number."
      : undefined;
  return (
    <Form
      title="Set a quota"
      verb="Set"
      close={close}
      disabled={!value || !!problem}
      submit={() => change("PATCH", "quotas", { entity, key, value: +value })}
      command={command("quota", "set", entityWords(entity), `${key}=${value}`)}
    >
      <div class="pair">
        <Field label="For" options={{ user: "A user", "client-id": "A client id", ip: "An address" }} {...bind("type")} />
        <Field label="Name" placeholder="each without a quota of its own" {...bind("name")} />
      </div>
      <div class="pair">
        <Field label="Quota" options={keys} {...bind("key")} value={key} />
        <Field
          label="Limit"
          required
          placeholder={key.includes("byte") ? "10 MB" : ""}
          hint="Per second and broker."
          problem={problem}
          {...bind("value")}
        />
      </div>
    </Form>
  );
}

function Quotas() {
  const quotas = usePoll<Quota[]>("quotas");
  return (
    <>
      <div class="bar">
        <span class="actions">
          <Action label="Set a quota" form={(close) => <SetQuota close={close} />} />
        </span>
      </div>
      <Failure of={quotas} />
      <Table
        label="Quotas"
        rows={quotas.data}
        empty="There are no quotas."
        columns={[
          {
            title: "For",
            cell: (q) =>
              Object.entries(q.entity)
                .map(([type, name]) => (name === null ? `each ${type}` : `${type} ${name}`))
                .join(", "),
          },
          { title: "Quota", mono: true, cell: (q) => q.key },
          {
            title: "Limit",
            width: 140,
            number: true,
            cell: (q) => <span title={String(q.value)}>{setting(q.key, String(q.value))}</span>,
          },
          {
            title: "Change",
            width: 84,
            cell: (q) => (
              <Action
                key={entityWords(q.entity) + q.key}
                label="Remove"
                kind="plain"
                form={(close) => (
                  <Form
                    title="Remove the quota"
                    verb="Remove"
                    close={close}
                    command={command("quota", "unset", entityWords(q.entity), q.key)}
                    submit={() => change("PATCH", "quotas", { ...q, value: null })}
                  />
                )}
              />
            ),
          },
        ]}
      />
    </>
  );
}

export const Access = () => (
  <Page title="Access">
    <Tabs tabs={{ ACLs: () => <Acls />, Roles: () => <Roles />, Users: () => <Users />, Quotas: () => <Quotas /> }} />
  </Page>
);
