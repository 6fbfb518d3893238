//! The state of the builder, and the requests that fill it.

use everview_protocol::proposal::{EVERY, Group, Recipe, ViewDraft, Work, fields_of};
use everview_protocol::session::{
    DraftRequest, Moment, Reply, Request, Sort, TypeFields, ViewEdit, ViewPreview, ViewProblem,
};
use leptos::prelude::*;

use crate::model::route::{Page, Route};
use crate::model::view_edit::{TypedView, ViewOrigin, free_name, origin};
use crate::model::view_text::declaration_of;
use crate::reactive::{depend_on, react};
use crate::store::{SerialRequests, Store};

/// The name of a view in SQL until it is given one.
const DEFAULT_NAME: &str = "my_view";

/// The stage of the builder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Loading,
    /// The view is edited, with the choices beside its text.
    Choosing,
    /// A view is changed that no choices describe.
    Writing,
    /// The view that is to be changed comes from another part of the definitions.
    OtherPart,
    /// The view that is to be changed is not in the definitions.
    Code,
}

/// The reason why a text has no rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Failure {
    Problem(ViewProblem),
    /// The text may be right, but cannot be folded here.
    NoPreview(String),
    NotKept(String),
}

/// A text that was checked, and its failure.
#[derive(Debug, Clone, PartialEq, Eq)]
struct FailedEdit {
    edit: ViewEdit,
    failure: Failure,
}

/// The view that is being built.
#[derive(Clone, Copy)]
pub(super) struct ViewBuilder {
    store: StoredValue<Store>,
    /// The view that is changed; none for a new one.
    pub(super) replaces: StoredValue<Option<String>>,
    pub(super) stage: RwSignal<Stage>,
    /// The fields of the open events.
    pub(super) types: RwSignal<Vec<TypeFields>>,
    /// The choices, unless the text says something else.
    pub(super) draft: RwSignal<Option<Recipe>>,
    pub(super) typed: RwSignal<TypedView>,
    /// The text that was typed before a choice replaced it.
    pub(super) replaced: RwSignal<Option<TypedView>>,
    /// The definitions when the builder was opened.
    definitions: StoredValue<String>,
    /// The latest rows. They stay while the text has a mistake.
    pub(super) preview: RwSignal<Option<ViewPreview>>,
    /// The latest text that was checked, if it has failed.
    failure: RwSignal<Option<FailedEdit>>,
    is_keeping: RwSignal<bool>,
}

impl ViewBuilder {
    /// Creates the state, and keeps its preview up to date until the page is left.
    pub(super) fn begin(store: Store, replaces: Option<String>) -> Self {
        let building = Self {
            store: StoredValue::new(store),
            replaces: StoredValue::new(replaces),
            stage: RwSignal::new(Stage::Loading),
            types: RwSignal::default(),
            draft: RwSignal::default(),
            typed: RwSignal::default(),
            replaced: RwSignal::default(),
            definitions: StoredValue::default(),
            preview: RwSignal::default(),
            failure: RwSignal::default(),
            is_keeping: RwSignal::default(),
        };
        building.load();
        building.follow_definitions();
        building.keep_previewed();
        on_cleanup(move || store.send(Request::Draft(DraftRequest::Cancel)));
        building
    }

    pub(super) fn store(self) -> Store {
        self.store.get_value()
    }

    fn load(self) {
        let store = self.store();
        // One after the other, since a node answers in any order.
        store.with_edited_definitions(move |definitions| {
            store.ask(Request::Moments { closer: None }, move |reply| {
                let span = if let Reply::Moments(all) = reply { span_of(&all) } else { None };
                store.ask(Request::Fields, move |reply| {
                    let types = if let Reply::Fields(types) = reply { types } else { Vec::new() };
                    if self.types.try_set(types).is_none() {
                        untrack(|| self.open(definitions, span));
                    }
                });
            });
        });
    }

    /// Loads the view that is changed again with other definitions, since those of the workspace come after a
    /// page's own. What was typed stays.
    fn follow_definitions(self) {
        let store = self.store();
        if self.replaces.with_value(Option::is_none) || untrack(|| store.is_server()) {
            return;
        }
        let generation =
            Memo::new(move |_| store.session.with(|open| Some(open.as_ref()?.generation)));
        let first = generation.get_untracked();
        react(move || {
            if generation.get() != first && !self.is_keeping.get_untracked() {
                untrack(|| self.load());
            }
        });
    }

    /// Begins with the text that was left here, else with the view to change or the likeliest one.
    fn open(self, definitions: String, span_ms: Option<i64>) {
        let replaces = self.replaces.get_value();
        let text = match replaces.as_ref().map(|name| origin(&definitions, name)) {
            Some(ViewOrigin::Code) => return self.stage.set(Stage::Code),
            Some(ViewOrigin::OtherPart) => return self.stage.set(Stage::OtherPart),
            Some(ViewOrigin::Declared(text)) => text,
            None => String::new(),
        };
        self.definitions.set_value(definitions);
        let left = self.store().typed_view(replaces.as_deref());
        let words = replaces.clone().unwrap_or_default();
        let default_name =
            replaces.clone().unwrap_or_else(|| free_name(DEFAULT_NAME, |it| self.has_view(it)));
        let typed = left.unwrap_or(TypedView { words, text, default_name });
        let proposed = self.types.with(|types| ViewDraft::proposed(types, span_ms));
        let is_blank = replaces.is_none() && typed.text.is_empty();
        self.show(typed);
        if is_blank {
            // Events without times may get no proposal, but they can always be counted.
            let counted =
                ViewDraft { event_type: EVERY.into(), group: Group::Stream, work: Work::Count };
            self.show_choices(proposed.into_iter().next().unwrap_or(counted).into());
        }
        let has_choices = replaces.is_none() || self.draft.with(Option::is_some);
        self.stage.set(if has_choices { Stage::Choosing } else { Stage::Writing });
    }

    fn is_editing(self) -> bool {
        matches!(self.stage.get(), Stage::Choosing | Stage::Writing)
    }

    pub(super) fn has_view(self, name: &str) -> bool {
        let session = self.store().session.read_untracked();
        session.iter().flat_map(|open| &open.views).any(|view| view.name == name)
    }

    /// Shows a text, and the choices for it.
    fn show(self, typed: TypedView) {
        self.draft.set(self.types.with_untracked(|types| Recipe::find(&typed.text, types)));
        self.typed.set(typed);
    }

    /// Shows choices, and their text.
    fn show_choices(self, mut recipe: Recipe) {
        recipe.second = recipe.second.take().filter(|second| recipe.takes_second(second));
        recipe.name = self.typed.with_untracked(|typed| typed.words.clone());
        let text = |name: &str| {
            let mut named = recipe.clone();
            named.name = name.into();
            self.types.with_untracked(|types| named.text(types))
        };
        // A name that follows from the choices gets a number if a different view has it.
        let is_taken = |name: &str| {
            let known = self.definitions.with_value(|all| declaration_of(all, name));
            let is_other = self.replaces.with_value(|it| it.as_deref() != Some(name));
            let is_same = known == declaration_of(&text(name), name);
            recipe.name.is_empty() && is_other && self.has_view(name) && !is_same
        };
        let text = text(&free_name(&recipe.view_name(), is_taken));
        self.typed.update(|typed| typed.text = text);
        self.draft.set(Some(recipe));
    }

    /// Lets the tab hold the view until it is kept or cancelled.
    fn remember(self) {
        let typed = self.typed.get_untracked();
        self.store().hold_typed_view(self.replaces.get_value().as_deref(), Some(&typed));
    }

    /// Takes other choices.
    pub(super) fn choose(self, recipe: Recipe) {
        let typed = self.typed.get_untracked();
        if self.draft.with_untracked(Option::is_none) && !typed.text.trim().is_empty() {
            self.replaced.set(Some(typed));
        }
        self.show_choices(recipe);
        self.remember();
    }

    /// Changes the choices, unless the text says something else.
    pub(super) fn change(self, change: impl FnOnce(&mut Recipe)) {
        if let Some(mut recipe) = self.draft.get_untracked() {
            change(&mut recipe);
            self.choose(recipe);
        }
    }

    /// Takes an edit of the text.
    pub(super) fn write(self, text: String) {
        let mut typed = self.typed.get_untracked();
        typed.write(text);
        self.show(typed);
        self.remember();
    }

    /// Takes an edit of the name.
    pub(super) fn rename(self, words: String) {
        self.typed.update(|typed| typed.rename(words));
        self.change(|_| {});
        self.remember();
    }

    /// Shows the text again that a choice has replaced.
    pub(super) fn bring_back(self) {
        if let Some(typed) = self.replaced.try_update(Option::take).flatten() {
            self.show(typed);
            self.remember();
        }
    }

    /// Returns the fields of the chosen events.
    pub(super) fn fields(self) -> Option<TypeFields> {
        let wanted = self.draft.with(|it| Some(it.as_ref()?.draft.event_type.clone()))?;
        self.types.with(|types| fields_of(types, &wanted))
    }

    /// Returns the order of the rows: the largest number first.
    fn sort(self) -> Option<Sort> {
        self.draft.with(|it| Some(Sort { column: it.as_ref()?.column(), is_descending: true }))
    }

    /// Returns the view as it is typed now.
    fn edit(self) -> ViewEdit {
        let typed = self.typed.get();
        ViewEdit {
            name: typed.name(),
            text: typed.text,
            replaces: self.replaces.get_value(),
            draft: untrack(|| self.store().is_server()).then(|| self.definitions.get_value()),
        }
    }

    pub(super) fn failure(self) -> Option<Failure> {
        self.failure.with(|it| Some(it.as_ref()?.failure.clone()))
    }

    /// Returns false if the view is known to be wrong. One that was not checked yet can be kept,
    /// since keeping checks it.
    pub(super) fn can_keep(self) -> bool {
        let is_wrong = self.failure.with(
            |failure| matches!(failure, Some(FailedEdit { edit, failure: Failure::Problem(_) }) if *edit == self.edit()),
        );
        !is_wrong && !self.is_keeping.get()
    }

    fn keep_previewed(self) {
        let store = self.store();
        let want = move || {
            let edit = untrack(|| self.edit());
            let sort = untrack(|| self.sort());
            let request = Request::Draft(DraftRequest::Preview { edit: edit.clone(), sort });
            (request, move |reply| self.receive(edit, reply))
        };
        // An edit ends the fold of the text before it, so it does not wait for its turn.
        react(move || {
            self.typed.track();
            if self.is_editing() {
                let (request, on_reply) = want();
                store.ask(request, on_reply);
            }
        });
        let shown = Memo::new(move |_| {
            store.session.with(|it| it.as_ref().map(|it| (it.generation, it.rewinds, it.position)))
        });
        let turn = StoredValue::new(SerialRequests::Free);
        react(move || {
            depend_on(shown);
            if untrack(|| self.is_editing()) {
                store.ask_serially(turn, want);
            }
        });
    }

    fn receive(self, edit: ViewEdit, reply: Reply) {
        if self.typed.is_disposed() || edit != untrack(|| self.edit()) {
            return;
        }
        let failure = match reply {
            Reply::Preview(Ok(preview)) => {
                self.preview.set(Some(*preview));
                None
            }
            Reply::Preview(Err(problem)) => Some(Failure::Problem(problem)),
            Reply::Impossible(reason) => Some(Failure::NoPreview(reason)),
            Reply::Invalid(reason) => Some(Failure::NotKept(reason)),
            _ => return,
        };
        let failure = failure.map(|failure| FailedEdit { edit, failure });
        if self.failure.with_untracked(|known| *known != failure) {
            self.failure.set(failure);
        }
    }

    /// Adds the view to the others and shows it. On a server, it goes into the draft of a release.
    pub(super) fn keep(self) {
        if !untrack(|| self.can_keep()) {
            return;
        }
        let store = self.store();
        let edit = untrack(|| self.edit());
        self.is_keeping.set(true);
        store.keep_view(edit.clone(), move |reply| {
            if self.is_keeping.try_set(false).is_some() {
                return;
            }
            let route = store.route.get_untracked();
            match reply {
                Reply::Definitions(_) => self.leave(&route.on_draft(&edit.name)),
                // The person may have typed on while a long log was folded.
                Reply::Done if edit == untrack(|| self.edit()) => {
                    let sort = untrack(|| self.sort());
                    self.leave(&Route { sort, is_diff: false, ..route.on(Page::View(edit.name)) });
                }
                Reply::Impossible(reason) => self.receive(edit, Reply::Invalid(reason)),
                reply => self.receive(edit, reply),
            }
        });
    }

    /// Leaves the builder, and forgets its text.
    pub(super) fn cancel(self) {
        let page = self.replaces.get_value().map_or(Page::Views, Page::View);
        self.leave(&self.store().route.get_untracked().on(page));
    }

    fn leave(self, route: &Route) {
        self.store().hold_typed_view(self.replaces.get_value().as_deref(), None);
        self.store().go(route);
    }
}

/// Returns the time from the first event to the last, if they have times.
pub(super) fn span(store: Store) -> Option<i64> {
    store.travel().moments.with_untracked(|moments| span_of(moments))
}

fn span_of(moments: &[Moment]) -> Option<i64> {
    let times = || moments.iter().map(|moment| moment.time_ms);
    Some(times().max()? - times().min()?)
}
