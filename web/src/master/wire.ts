/** What the pages read of Mesos's v1 operator API and of /roles and /maintenance. Empty lists are absent. */

interface Id {
  value: string;
}
interface Nanoseconds {
  nanoseconds: number;
}
export type Scalars = Partial<Record<string, number>>;

export interface Resource {
  name: string;
  scalar?: { value: number };
  ranges?: { range?: { begin: number; end: number }[] };
  disk?: { persistence?: { id: string } };
  revocable?: object;
  allocation_info?: { role: string };
}

export interface TaskStatus {
  task_id: Id;
  state: string;
  timestamp?: number;
  message?: string;
  reason?: string;
  healthy?: boolean;
  container_status?: { container_id?: Id & { parent?: Id } };
}

export interface Task {
  name: string;
  task_id: Id;
  framework_id: Id;
  agent_id: Id;
  executor_id?: Id;
  state: string;
  resources?: Resource[];
  statuses?: TaskStatus[];
  container?: { docker?: { image: string }; mesos?: { image?: { docker?: { name: string } } } };
}

export interface Agent {
  agent_info: {
    id: Id;
    hostname: string;
    port: number;
    attributes?: { name: string; text?: { value: string }; scalar?: { value: number } }[];
    domain?: { fault_domain?: { zone: { name: string } } };
  };
  pid?: string;
  version: string;
  active: boolean;
  deactivated?: boolean;
  drain_info?: { state: string };
  registered_time?: Nanoseconds;
  total_resources?: Resource[];
  allocated_resources?: Resource[];
}

export interface Framework {
  framework_info: {
    id: Id;
    name: string;
    user: string;
    role?: string;
    roles?: string[];
    principal?: string;
    webui_url?: string;
    labels?: { labels?: { key: string }[] };
    failover_timeout?: number;
  };
  active: boolean;
  connected: boolean;
}

export interface Agents {
  agents?: Agent[];
  recovered_agents?: Agent["agent_info"][];
}

export interface Snapshot {
  get_tasks?: { tasks?: Task[]; unreachable_tasks?: Task[]; completed_tasks?: Task[] };
  get_frameworks?: { frameworks?: Framework[]; completed_frameworks?: Framework[] };
  get_agents?: Agents;
}

export interface Event {
  subscribed?: { get_state: Snapshot };
  task_added?: { task: Task };
  task_updated?: { framework_id: Id; status: TaskStatus; state: string };
  agent_added?: { agent: Agent };
  agent_removed?: { agent_id: Id };
  framework_added?: { framework: Framework };
  framework_updated?: { framework: Framework };
  framework_removed?: Pick<Framework, "framework_info">;
}

export interface Role {
  name: string;
  weight: number;
  frameworks: string[];
  quota: { guarantee: Scalars; limit: Scalars; consumed: Scalars };
}

export interface Machine {
  hostname?: string;
  ip?: string;
}
export interface Window {
  machine_ids: Machine[];
  unavailability: { start: Nanoseconds; duration?: Nanoseconds };
}

export interface Statistics {
  timestamp: number;
  cpus_user_time_secs?: number;
  cpus_system_time_secs?: number;
  mem_rss_bytes?: number;
}
export interface ExecutorStatistics {
  framework_id: string;
  executor_id: string;
  statistics?: Statistics;
}

export interface Eviction {
  time: number;
  cause: string;
  task_id: string;
  framework_id: string;
  agent_id: string;
  message: string;
}
export interface Evictions {
  counts: { priority: number; memory: number };
  evictions?: Eviction[];
  places?: { victims?: unknown[] }[];
}
