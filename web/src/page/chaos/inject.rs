//! Injecting a fault now.

use everview_protocol::session::{ClusterState, Reply, Request};
use leptos::prelude::*;

use super::ChaosDrafts;
use crate::model::fault::{FaultArguments, FaultDraft, FaultKind, kinds};
use crate::page::cluster::regions::{names_of, regions_of};
use crate::reactive::{depend_on, part};
use crate::store::Store;

/// Common faults, each with the text of its button and its step.
const QUICK: [(&str, &str); 9] = [
    ("Kill the leader for 10 s", "kill leader for 10 s"),
    ("Freeze the leader for 10 s", "freeze leader for 10 s"),
    ("Cut the leader off for 10 s", "isolate leader for 10 s"),
    ("Lose zone 1 for 20 s", "zone-outage 1 for 20 s"),
    ("Slow A to B by 400 ms for 20 s", "slow A B by 400 for 20 s"),
    ("Set the leader's clock ahead by 5 s", "skew leader by 5000"),
    ("Stall the leader's disk for 5 s", "stall-disk leader for 5 s"),
    ("Lose all of the leader's messages to this page for 5 s", "cut leader client for 5 s"),
    ("Mend everything", "mend"),
];

/// Common faults of regions with a log each.
const QUICK_REGIONS: [(&str, &str); 8] = [
    ("Cut A off from the others for 10 s", "partition A for 10 s"),
    ("Lose region 1 for 20 s", "region-outage 1 for 20 s"),
    ("Kill B for 10 s", "kill B for 10 s"),
    ("Freeze A for 10 s", "freeze A for 10 s"),
    ("Slow A to B by 2 s for 20 s", "slow A B by 2000 for 20 s"),
    ("Lose half of what B sends to A for 20 s", "lossy B A by 500000 for 20 s"),
    ("Set B's clock back by 5 s", "skew B by -5000"),
    ("Mend everything", "mend"),
];

/// A form for a fault, and buttons for common ones.
#[component]
pub(crate) fn Inject(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let store = expect_context::<Store>();
    let drafts = expect_context::<ChaosDrafts>();
    let problem = RwSignal::new(None::<String>);
    let inject = move |text: String| {
        problem.set(None);
        store.ask(Request::Inject { text }, move |reply| {
            if let Reply::Invalid(reason) | Reply::Impossible(reason) = reply {
                problem.set(Some(reason));
            }
        });
    };
    let regions = regions_of(cluster);
    let is_regional = Memo::new(move |_| regions.with(Option::is_some));
    let quick = move || {
        let quick = if is_regional.get() { &QUICK_REGIONS[..] } else { &QUICK };
        let button = |&(words, line): &(&'static str, &'static str)| {
            let press = move |_| inject(line.to_owned());
            view! { <button type="button" class="button" on:click=press>{words}</button> }
        };
        quick.iter().map(button).collect_view()
    };
    let send = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        inject(drafts.fault.with_untracked(FaultDraft::line));
    };
    let sites = names_of(regions);
    let nodes = Memo::new(move |_| {
        cluster.with(|cluster| {
            let nodes = cluster.iter().flat_map(|now| &now.nodes);
            nodes.map(|node| node.name.clone()).collect::<Vec<_>>()
        })
    });
    let servers = Memo::new(move |_| {
        cluster.with(|cluster| {
            let servers = cluster.iter().flat_map(ClusterState::servers);
            servers.map(|server| server.name.clone()).collect::<Vec<_>>()
        })
    });
    let kind = Memo::new(move |_| drafts.fault.with(|draft| draft.kind.clone()));
    let fields = move || {
        depend_on(kind);
        let targets =
            FaultTargets { nodes: nodes.get(), servers: servers.get(), sites: sites.get() };
        fields(drafts, &targets, drafts.fault.with_untracked(FaultDraft::kind))
    };
    let options = move || {
        let is_there = |kind: &FaultKind| !is_regional.get() || kind.is_of_regions();
        kinds().into_iter().filter(is_there).map(|known| kind_option(&known, drafts)).collect_view()
    };
    let line = move || drafts.fault.with(FaultDraft::line);
    view! {
        <section class="card inject" aria-label="Inject a fault">
            <h2>"Inject a fault"</h2>
            <div class="row">{part(quick)}</div>
            <form on:submit=send>
                <div class="command-fields">
                    <div class="command-field">
                        <label for="fault-kind">"Fault"</label>
                        <select
                            id="fault-kind"
                            on:change:target=move |event| {
                                let kind = event.target().value();
                                drafts.fault.update(|draft| {
                                    // These values were meant for another kind.
                                    *draft = FaultDraft {
                                        kind,
                                        amount: String::new(),
                                        text: String::new(),
                                        ..draft.clone()
                                    };
                                });
                            }
                        >
                            {part(options)}
                        </select>
                    </div>
                    {part(fields)}
                </div>
                <p class="row">
                    <code id="fault-line">{part(line)}</code>
                    <button type="submit" class="button button-danger">"Inject"</button>
                </p>
                <p class="problem" role="alert">{part(move || problem.get())}</p>
            </form>
        </section>
    }
}

fn kind_option(kind: &FaultKind, drafts: ChaosDrafts) -> impl IntoView + use<> {
    let name = kind.name;
    let is_chosen = move || drafts.fault.with(|draft| draft.kind == name);
    view! { <option value=name prop:selected=is_chosen>{format!("{name}: {}", kind.words)}</option> }
}

/// The possible targets of a fault.
struct FaultTargets {
    nodes: Vec<String>,
    servers: Vec<String>,
    /// The sites of regions with a log each, which have no leader and no other targets.
    sites: Vec<String>,
}

impl FaultTargets {
    fn with_nodes(&self, others: &[&str]) -> Vec<String> {
        let is_led = self.sites.is_empty();
        let others = others.iter().filter(|_| is_led).map(|&name| name.to_owned());
        others.chain(self.nodes.iter().chain(&self.sites).cloned()).collect()
    }

    fn machines(&self) -> Vec<String> {
        [self.with_nodes(&["leader"]), self.servers.clone()].concat()
    }

    fn everybody(&self) -> Vec<String> {
        let balancer = (!self.servers.is_empty()).then(|| "balancer".to_owned());
        let nodes = self.with_nodes(&["leader", "lease", "client"]);
        nodes.into_iter().chain(balancer).chain(self.servers.iter().cloned()).collect()
    }
}

/// Returns the fields for the arguments of a kind of fault.
fn fields(drafts: ChaosDrafts, targets: &FaultTargets, kind: FaultKind) -> Vec<AnyView> {
    let mut fields = match kind.needs {
        FaultArguments::Node => vec![choice(drafts, &TARGET, "Target", targets.machines())],
        FaultArguments::Server => vec![choice(drafts, &TARGET, "Target", targets.servers.clone())],
        FaultArguments::Successor => {
            vec![choice(drafts, &TARGET, "Target", targets.with_nodes(&[]))]
        }
        FaultArguments::Link => {
            vec![
                choice(drafts, &TARGET, "From", targets.everybody()),
                choice(drafts, &OTHER, "To", targets.everybody()),
            ]
        }
        FaultArguments::Group => vec![input(drafts, &TEXT, "Nodes, such as A C", "A")],
        FaultArguments::Number => vec![input(drafts, &TEXT, "Number", "1")],
        FaultArguments::Nothing => Vec::new(),
    };
    if let Some(amount) = kind.amount {
        fields.push(input(drafts, &AMOUNT, amount.unit, amount.usual));
    }
    if kind.lasts {
        fields.push(input(drafts, &SECONDS, "For how many seconds", "until it is mended"));
    }
    fields
}

/// A field of the composed fault.
struct FaultField {
    id: &'static str,
    get: fn(&FaultDraft) -> &String,
    set: fn(&mut FaultDraft, String),
}

const TARGET: FaultField = FaultField {
    id: "fault-target",
    get: |draft| &draft.target,
    set: |draft, text| draft.target = text,
};
const OTHER: FaultField = FaultField {
    id: "fault-other",
    get: |draft| &draft.other,
    set: |draft, text| draft.other = text,
};
const TEXT: FaultField =
    FaultField { id: "fault-text", get: |draft| &draft.text, set: |draft, text| draft.text = text };
const AMOUNT: FaultField = FaultField {
    id: "fault-amount",
    get: |draft| &draft.amount,
    set: |draft, text| draft.amount = text,
};
const SECONDS: FaultField = FaultField {
    id: "fault-seconds",
    get: |draft| &draft.seconds,
    set: |draft, text| draft.seconds = text,
};

fn choice(
    drafts: ChaosDrafts,
    field: &'static FaultField,
    label: &'static str,
    names: Vec<String>,
) -> AnyView {
    // The target of another kind of fault may be impossible for this one.
    let is_known = drafts.fault.with_untracked(|draft| names.contains((field.get)(draft)));
    if let (false, Some(first)) = (is_known, names.first()) {
        drafts.fault.update(|draft| (field.set)(draft, first.clone()));
    }
    let option = |name: String| {
        let value = name.clone();
        let is_chosen = move || drafts.fault.with(|draft| *(field.get)(draft) == value);
        view! { <option value=name.clone() prop:selected=is_chosen>{name.clone()}</option> }
    };
    view! {
        <div class="command-field">
            <label for=field.id>{label}</label>
            <select
                id=field.id
                on:change:target=move |event| {
                    let value = event.target().value();
                    drafts.fault.update(|draft| (field.set)(draft, value));
                }
            >
                {names.into_iter().map(option).collect_view()}
            </select>
        </div>
    }
    .into_any()
}

fn input(
    drafts: ChaosDrafts,
    field: &'static FaultField,
    label: &'static str,
    usual: &'static str,
) -> AnyView {
    view! {
        <div class="command-field">
            <label for=field.id>{label}</label>
            <input
                id=field.id
                type="text"
                autocomplete="off"
                placeholder=usual
                prop:value=Signal::derive(move || drafts.fault.with(|draft| (field.get)(draft).clone()))
                on:input:target=move |event| {
                    let value = event.target().value();
                    drafts.fault.update(|draft| (field.set)(draft, value));
                }
            />
        </div>
    }
    .into_any()
}
